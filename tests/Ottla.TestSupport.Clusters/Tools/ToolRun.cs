using System.Text;
using Ottla.Runtime.Files;

namespace Ottla.TestSupport.Tools;

/// <summary>The exit status and output of one tool run.</summary>
/// <param name="Error">Standard error without the lines that start with "ottla:".</param>
/// <param name="Notices">
/// The "ottla:" lines, which report what the tool waited for. They are separate because any tool can wait on a busy
/// machine.
/// </param>
internal sealed record ToolRun(int Status, string Out, string Error, string Notices)
{
    /// <summary>Standard output as it was written.</summary>
    public byte[] Bytes { get; init; } = [];

    public IReadOnlyList<string> Lines => Out.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public static Task<ToolRun> Of(string verb, params string[] args) => Of(new MemoryFileSystem(), "", verb, args);

    public static Task<ToolRun> Of(IFileSystem files, string input, string verb, params string[] args) =>
        Of(files, input, TimeProvider.System, verb, args);

    public static Task<ToolRun> Of(
        IFileSystem files,
        string input,
        TimeProvider time,
        string verb,
        params string[] args
    ) =>
        new ToolRunner
        {
            Files = files,
            Input = Encoding.UTF8.GetBytes(input),
            Time = time,
        }.Run(verb, args);
}
