using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.RecordSets;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>The way of one source topic's records into a destination topic.</summary>
/// <param name="KeepsPartitions">Whether the partition counts are equal. Otherwise the key's hash decides.</param>
/// <param name="ExpiredBeforeMs">
/// An older record is refused, because retention would delete it. Null accepts all.
/// </param>
internal sealed record Route(
    string Source,
    string Topic,
    bool KeepsPartitions,
    long? ExpiredBeforeMs,
    bool ReplacesTimestamps
)
{
    public long Count { get; private set; }

    /// <summary>Counts a record, and returns its copy.</summary>
    public ProducerRecord Add(ConsumedRecord record, bool hasTimestamp = true)
    {
        if (hasTimestamp && !ReplacesTimestamps && record.TimestampMs >= 0 && record.TimestampMs < ExpiredBeforeMs)
            throw new RecordSetException(
                $"A record of {TypedTime.Format(record.TimestampMs)} is older than the retention.ms of {Topic}, which could delete it within minutes. "
                    + "Raise that config, or add --accept-expired."
            );

        Count++;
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
internal sealed class Destinations(ClusterClients cluster, ParsedCommand command, CliContext context)
{
    private readonly Dictionary<(string Source, int? PartitionCount), Route> _routes = [];

    /// <param name="partitionCount">That of the source topic, or null if it is unknown.</param>
    /// <exception cref="ToolException">The destination is missing or internal.</exception>
    public async ValueTask<Route> RouteOf(string source, int? partitionCount)
    {
        if (_routes.TryGetValue((source, partitionCount), out var known))
            return known;
        var topic = (await cluster.DescribeTopics([command.Text(RecordsOptions.ToTopic) ?? source]))[0];
        if (topic.IsInternal)
            throw new ToolException($"Topic {topic.Name} is internal, and only brokers write to it.");

        // A user who may only write gets no configs, so its timestamps are not checked.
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
        var refusesExpired = deletes && hasRetention && retentionMs >= 0 && !command.Has(RecordsOptions.AcceptExpired);
        return _routes[(source, partitionCount)] = new Route(
            source,
            topic.Name,
            KeepsPartitions: partitionCount == topic.Partitions.Count,
            refusesExpired ? context.Time.GetUtcNow().ToUnixTimeMilliseconds() - retentionMs : null,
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
            if (route.ReplacesTimestamps)
                context.Warn(
                    $"{route.Topic} replaces the records' timestamps, because it has message.timestamp.type=LogAppendTime"
                );
        }
    }
}
