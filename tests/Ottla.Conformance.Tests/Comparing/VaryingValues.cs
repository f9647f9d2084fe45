using System.Text.RegularExpressions;
using Ottla.Conformance.Tests.Clusters;
using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Comparing;

/// <summary>Replaces the values that differ between any two clusters, also between two of Kafka.</summary>
/// <remarks>A value that means "none", such as -1 or an empty ID, is never replaced.</remarks>
internal sealed partial class VaryingValues(string folder, IReadOnlyDictionary<string, int> ports)
{
    private const long HourMs = 3_600_000;

    /// <summary>The timestamp of the script's first record. It differs between a recording and a later run.</summary>
    public static readonly long ScriptTimeMs = Batch.TimestampMs - 2 * HourMs;

    /// <summary>Numbers that a node picks or measures.</summary>
    private static readonly HashSet<string> _allocated =
    [
        "ProducerId",
        "ProducerIdStart",
        "BrokerEpoch",
        "FinalizedFeaturesEpoch",
        "TotalBytes",
        "UsableBytes",
    ];

    private readonly Dictionary<Uuid, string> _names = new() { [Uuid.Zero] = "no ID" };

    public VaryingValues(ComparedCluster cluster)
        : this(cluster.Folder, cluster.Ports) { }

    public void Name(Uuid id, string name) => _names.TryAdd(id, $"ID of {name}");

    /// <summary>Returns null if the value is compared as it is.</summary>
    public string? Placeholder(string field, object? value) =>
        (field, value) switch
        {
            (_, Uuid id) => _names.GetValueOrDefault(id, "an ID"),
            (_, long and >= 0) when _allocated.Contains(field) => "a number",
            (_, long timeMs) when timeMs >= ScriptTimeMs && timeMs < ScriptTimeMs + HourMs =>
                $"the script's time + {timeMs - ScriptTimeMs} ms",
            (_, long timeMs) => TimeFromNow(timeMs),
            ("SessionId" or "SubscriptionId" or "ThrottleTimeMs", int and not 0) => "a number",
            ("Port", _) => WithPlaceholders($"{value}"),
            ("MemberId" or "TokenId", string text) when Uuid.TryParse(text, out _) => "an ID",
            ("Hmac", ReadOnlyMemory<byte> bytes) => $"{bytes.Length} bytes",
            _ => null,
        };

    /// <summary>The two controllers write different numbers of records.</summary>
    public static bool IsMetadataOffset(object structure, object? value) =>
        structure.GetType().DeclaringType == typeof(DescribeQuorumResponse) && value is long and > 0;

    public string WithPlaceholders(string text)
    {
        text = RandomId().Replace(text.Replace(folder, "FOLDER"), "UUID");
        foreach (var (listener, port) in ports)
            text = Regex.Replace(text, $@"\b{port}\b", $"{listener}_PORT");
        return text;
    }

    /// <summary>Rounds a time that a node took from its clock. The script's own timestamps are older.</summary>
    private static string? TimeFromNow(long timeMs)
    {
        var hours = Math.Round((timeMs - (double)TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()) / HourMs);
        return hours is > -1 and < 1_000 ? $"now + {(int)hours} h" : null;
    }

    [GeneratedRegex("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")]
    private static partial Regex RandomId();
}
