namespace Ottla.Cli.Tools.LocalNode;

/// <summary>
/// `ottla tools link DIR`: creates links named after Apache Kafka's tools, for existing scripts. The program selects
/// the tool by the name it is invoked with.
/// </summary>
internal sealed class ToolLinks(IEnumerable<string> scriptNames) : IVerb
{
    public Task<int> Run(string[] args, CliContext context)
    {
        if (args is not ["link", var directory])
        {
            var (output, status) = args is ["--help"] ? (context.Out, 0) : (context.Error, 1);
            output.WriteLine("usage: ottla tools link DIR");
            output.WriteLine("Creates links to this program in DIR, named kafka-topics.sh, kafka-topics and so on.");
            return Task.FromResult(status);
        }

        try
        {
            context.Files.CreateDirectory(directory);
            var names = scriptNames.ToList();
            foreach (var name in names)
                context.Program.Link(Path.Combine(directory, name));
            context.Out.WriteLine(
                $"Created {names.Count} links in {directory}. To use them: export PATH={Path.GetFullPath(directory)}:$PATH"
            );
            return Task.FromResult(0);
        }
        catch (IOException failure)
        {
            context.Error.WriteLine($"Cannot create links in {directory}: {failure.Message}");
            return Task.FromResult(1);
        }
    }
}
