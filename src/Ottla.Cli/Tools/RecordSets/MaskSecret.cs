using System.Security.Cryptography;
using System.Text;
using Ottla.Cli.Options;
using Ottla.Runtime.Files;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>The secret of `copy --mask`. It is kept in a file, so that separate copies can be joined.</summary>
internal static class MaskSecret
{
    private const int NewSecretBytes = 32;
    private const int CharactersMin = 16;

    /// <param name="isDryRun">A dry run creates no file, and uses a temporary secret if there is none.</param>
    /// <exception cref="ToolException">The file is unusable.</exception>
    public static byte[] ReadOrCreate(string path, bool isDryRun, CliContext context)
    {
        if (context.Files.Status(path) is not null)
        {
            var stored = InputFile.ReadText(path, context, text => TextFile.RequireReadable(text.Trim(), line: 1));
            if (stored.Length < CharactersMin)
                throw new ToolException($"The secret in {path} must have at least {CharactersMin} characters.");
            return Encoding.UTF8.GetBytes(stored);
        }

        var secret = Encoding.UTF8.GetBytes(RandomNumberGenerator.GetHexString(2 * NewSecretBytes, lowercase: true));
        if (isDryRun)
            return secret;
        try
        {
            using var file = context.Files.Open(path, OpenFor.WritingOrCreating);
            context.Files.RestrictToOwner(path);
            file.Write(0, secret);
            file.Flush();
        }
        catch (IOException failure)
        {
            throw new ToolException(
                $"Cannot create {path}: {failure.Message.TrimEnd('.')}. Name another file with --mask-secret."
            );
        }

        context.Out.WriteLine($"Created {path}. Copies that use it get the same replacements. Keep it private.");
        return secret;
    }
}
