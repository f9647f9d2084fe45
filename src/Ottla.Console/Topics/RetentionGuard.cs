using System.Globalization;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Topics;

/// <summary>Finds out whether a config change can delete existing records, so that the user is asked first.</summary>
/// <remarks>What cannot be read, such as the default behind an override, counts as a possible loss.</remarks>
internal sealed class RetentionGuard(ConsoleCluster cluster)
{
    private const string RetentionMs = "retention.ms";
    private const string CleanupPolicy = "cleanup.policy";

    /// <summary>
    /// Records that expire this soon count as lost. The user may have typed seconds for milliseconds.
    /// </summary>
    private const long MarginMs = 60 * 60 * 1000;

    /// <param name="value">The plain value, or null to remove the override.</param>
    /// <returns>A sentence about the loss, or null if there is none.</returns>
    public async Task<string?> DescribeLoss(
        ConfigResource resource,
        string name,
        string? value,
        CancellationToken cancellation
    )
    {
        var isTopic = resource.Type == ConfigResourceType.Topic;
        var topicConfig = isTopic || !name.StartsWith("log.", StringComparison.Ordinal) ? name : name["log.".Length..];
        if (topicConfig is not (RetentionMs or "retention.bytes" or CleanupPolicy))
            return null;
        var described = await cluster.Admin.DescribeConfigs([resource], [name], cancellation).ConfigureAwait(false);
        var current = described.SelectMany(found => found.Entries).FirstOrDefault(entry => entry.Name == name)?.Value;
        if (value is not null && !KeepsLess(topicConfig, current, value))
            return null;

        var change = value is null
            ? $"The default of {name}"
            : $"{name} of {ConfigUnits.ToReadable(name, value) ?? value}";
        if (!isTopic)
            return $"{change} can delete existing messages of every topic that does not override it.";
        var ageMaxMs = name == RetentionMs ? ParseLimit(value) - MarginMs : null;
        return await CountRecords(resource.Name, ageMaxMs, cancellation).ConfigureAwait(false) switch
        {
            0 => null,
            null => $"{change} can delete existing messages of {resource.Name}.",
            var count => $"{change} can delete up to {count:N0} existing messages of {resource.Name}.",
        };
    }

    /// <summary>An invalid value is left to the broker, which refuses it.</summary>
    private static bool KeepsLess(string topicConfig, string? current, string value)
    {
        const StringSplitOptions items = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        if (topicConfig == CleanupPolicy)
            return value
                .Split(',', items)
                .Except(current?.Split(',', items) ?? [])
                .Any(policy => policy is "delete" or "compact");
        return ParseLimit(value) < (ParseLimit(current) ?? long.MaxValue);
    }

    private static long? ParseLimit(string? value)
    {
        if (!long.TryParse(value, CultureInfo.InvariantCulture, out var limit))
            return null;
        return limit < 0 ? long.MaxValue : limit;
    }

    /// <summary>Counts the records that are older than the age, or all. Returns null if a leader is offline.</summary>
    private async Task<long?> CountRecords(string topic, long? ageMs, CancellationToken cancellation)
    {
        var described = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        var partitions = described
            .SelectMany(found => found.Partitions)
            .Select(partition => new TopicPartition(topic, partition.Index))
            .ToList();
        var starts = await cluster
            .ListOffsets(partitions, ListOffsetsTimestamp.Earliest, cancellation)
            .ConfigureAwait(false);
        var ends = await cluster
            .ListOffsets(partitions, ListOffsetsTimestamp.Latest, cancellation)
            .ConfigureAwait(false);
        var firstKept = ends;
        if (ageMs is { } age)
        {
            var keptFromMs = Math.Max(0, cluster.Time.GetUtcNow().ToUnixTimeMilliseconds() - age);
            firstKept = await cluster.ListOffsets(partitions, keptFromMs, cancellation).ConfigureAwait(false);
        }

        if (Math.Min(starts.Count, Math.Min(ends.Count, firstKept.Count)) < partitions.Count)
            return null;

        // A lookup by time returns -1 if all records are older.
        return partitions.Sum(partition =>
            (firstKept[partition].Value < 0 ? ends : firstKept)[partition].Value - starts[partition].Value
        );
    }
}
