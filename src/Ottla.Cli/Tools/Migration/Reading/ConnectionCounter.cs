using System.Globalization;
using System.Text;
using Ottla.Runtime.Files;

namespace Ottla.Cli.Tools.Migration.Reading;

/// <summary>Counts the connections to local ports in Linux's socket tables. Kafka reports them only over JMX.</summary>
internal static class ConnectionCounter
{
    private const string Established = "01";
    private const string Listening = "0A";

    /// <summary>Returns null if the system has no such tables, or if nothing listens on any of the ports.</summary>
    public static int? Count(IFileSystem files, IReadOnlySet<int> ports)
    {
        var states = ReadStates(files, "/proc/net/tcp", ports).Concat(ReadStates(files, "/proc/net/tcp6", ports));
        var countsByState = states.CountBy(state => state).ToDictionary();
        return countsByState.ContainsKey(Listening) ? countsByState.GetValueOrDefault(Established) : null;
    }

    /// <summary>
    /// A line has a number, the local ADDRESS:PORT, the remote one and the state, all in hexadecimal.
    /// </summary>
    private static IEnumerable<string> ReadStates(IFileSystem files, string table, IReadOnlySet<int> ports)
    {
        foreach (var line in ReadText(files, table).Split('\n'))
        {
            if (line.Split(' ', 5, StringSplitOptions.RemoveEmptyEntries) is not [_, var local, _, var state, ..])
                continue;

            var portDigits = local.AsSpan(local.LastIndexOf(':') + 1);
            if (int.TryParse(portDigits, NumberStyles.AllowHexSpecifier, null, out var port) && ports.Contains(port))
                yield return state;
        }
    }

    /// <summary>The kernel reports a length of 0 for these files, so they are read until nothing is left.</summary>
    private static string ReadText(IFileSystem files, string path)
    {
        try
        {
            using var file = files.Open(path, OpenFor.Reading);
            var text = new StringBuilder();
            var buffer = new byte[64 << 10];
            while (file.Read(text.Length, buffer) is > 0 and var count)
                text.Append(Encoding.Latin1.GetString(buffer, 0, count));
            return text.ToString();
        }
        catch (IOException)
        {
            return "";
        }
    }
}
