using System.Text.Json;
using Ottla.Protocol.Wire;

namespace Ottla.Cli.Tools.Verifiable;

/// <summary>
/// Prints the events of the verifiable tools, one JSON object per line. Each line is flushed immediately, because a
/// test reads the output as it arrives.
/// </summary>
internal sealed class JsonEventWriter(CliContext context)
{
    private readonly Lock _lock = new();

    /// <summary>Whether writing to standard output has failed, so that the latest events were lost.</summary>
    public bool HasOutputFailed => context.CountedOutput is { HasFailed: true };

    public void Write(string name, Action<Utf8JsonWriter>? fields = null)
    {
        var line = JsonOutput.Text(json =>
        {
            json.WriteStartObject();
            json.WriteNumber("timestamp", context.Time.GetUtcNow().ToUnixTimeMilliseconds());
            json.WriteString("name", name);
            fields?.Invoke(json);
            json.WriteEndObject();
        });
        lock (_lock)
        {
            context.Out.WriteLine(line);
            context.Flush();
        }
    }
}
