using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>The way of one source topic's records into a destination topic.</summary>
/// <param name="KeepsPartitions">Whether the partition counts are equal. Otherwise the key's hash decides.</param>
/// <param name="RetentionMs">After which age the destination deletes a record; null if never or unknown.</param>
internal sealed record Route(
    string Source,
    string Topic,
    bool KeepsPartitions,
    long? RetentionMs,
    bool ReplacesTimestamps
)
{
    public long Count { get; private set; }

    public long OldestTimestampMs { get; private set; } = long.MaxValue;

    /// <summary>Counts a record, and returns its copy.</summary>
    public ProducerRecord Add(ConsumedRecord record, bool hasTimestamp = true)
    {
        Count++;
        if (record.TimestampMs >= 0)
            OldestTimestampMs = Math.Min(OldestTimestampMs, record.TimestampMs);
        return new ProducerRecord(Topic)
        {
            Partition = KeepsPartitions ? record.Partition : null,
            Key = record.Key,
            Value = record.Value,
            Headers = record.Headers,
            TimestampMs = hasTimestamp ? record.TimestampMs : null,
        };
    }
}

/// <summary>Decides where a copy or an import writes, and reports it. It creates no topic.</summary>
/// <param name="toTopic">Null keeps the names.</param>
internal sealed class Destinations(ClusterClients cluster, string? toTopic, CliContext context)
{
    private readonly Dictionary<(string Source, int? PartitionCount), Route> _routes = [];

    /// <param name="partitionCount">That of the source topic, or null if it is unknown.</param>
    /// <exception cref="ToolException">The destination is missing or internal.</exception>
    public async ValueTask<Route> RouteOf(string source, int? partitionCount)
    {
        if (_routes.TryGetValue((source, partitionCount), out var known))
            return known;
        var topic = (await cluster.DescribeTopics([toTopic ?? source]))[0];
        if (topic.IsInternal)
            throw new ToolException($"Topic {topic.Name} is internal, and only brokers write to it.");

        // A user who may only write gets no configs, and therefore no warnings.
        var configs = await cluster.Admin.DescribeConfigs(
            [new(ConfigResourceType.Topic, topic.Name)],
            context.Cancelled
        );
        var values = configs[0].Entries.ToDictionary(entry => entry.Name, entry => entry.Value);
        var deletes = values.GetValueOrDefault("cleanup.policy")?.Contains("delete", StringComparison.Ordinal) == true;
        var hasRetention = long.TryParse(
            values.GetValueOrDefault("retention.ms"),
            CultureInfo.InvariantCulture,
            out var retentionMs
        );
        return _routes[(source, partitionCount)] = new Route(
            source,
            topic.Name,
            KeepsPartitions: partitionCount == topic.Partitions.Count,
            deletes && hasRetention && retentionMs >= 0 ? retentionMs : null,
            ReplacesTimestamps: values.GetValueOrDefault("message.timestamp.type") == "LogAppendTime"
        );
    }

    /// <param name="verb">Such as "Copied" or "Would copy".</param>
    /// <param name="details">What follows the source's name, such as the range of times.</param>
    public void PrintCounts(string verb, string details)
    {
        if (_routes.Count == 0)
            context.Out.WriteLine($"{verb} 0 records{details}.");
        foreach (var route in _routes.Values)
        {
            var source = route.Source.Length == 0 ? "" : $" of {route.Source}";
            var placement = route.KeepsPartitions
                ? "the same partitions"
                : "partitions by key, as Java's producer does";
            context.Out.WriteLine(
                $"{verb} {Amounts.Count(route.Count, "record")}{source}{details} to {route.Topic}, into {placement}."
            );
            WarnOfTimestamps(route);
        }
    }

    private void WarnOfTimestamps(Route route)
    {
        var ageMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds() - route.OldestTimestampMs;
        if (route.ReplacesTimestamps)
            context.Warn(
                $"{route.Topic} replaces the records' timestamps, because it has message.timestamp.type=LogAppendTime"
            );
        else if (ageMs > route.RetentionMs)
            context.Warn(
                $"some records are older than the retention.ms of {route.Topic}, so it can delete them within minutes"
            );
    }
}
