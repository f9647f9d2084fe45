using System.Globalization;
using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Records;

/// <summary>What a search reads.</summary>
/// <param name="Parts">Offsets of each partition, the last one excluded.</param>
/// <param name="Missing">Which partitions can't be read now, and why; null where all can.</param>
internal sealed record SearchRange(Dictionary<TopicPartition, (Offset From, Offset To)> Parts, string? Missing)
{
    /// <summary>What a search finds at most, and how far back one goes on that was left.</summary>
    public const int LimitMax = 10_000;

    /// <summary>For one leader to say where its partitions begin and end. A search by time makes it look into its indexes.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(3);

    /// <summary>Where this page starts in each partition, in the format of <see cref="Page"/>. Null without paging.</summary>
    public string? Cursor { get; private init; }

    /// <summary>Narrows the range to a page. A cursor is `partition:offset,...`: the first offsets, or the end offsets when reading backward.</summary>
    public SearchRange Page(string cursor, bool isBackward)
    {
        var offsets = new Dictionary<int, long>();
        foreach (var entry in cursor.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (entry.Split(':') is not [var left, var right]
                || !int.TryParse(left, CultureInfo.InvariantCulture, out var partition)
                || !long.TryParse(right, CultureInfo.InvariantCulture, out var offset))
                throw new RefusedException("Invalid cursor. Expected partition:offset pairs separated by commas.");
            offsets[partition] = offset;
        }

        var parts = Parts.ToDictionary(part => part.Key, part =>
        {
            if (!offsets.TryGetValue(part.Key.Partition, out var offset)) return part.Value;
            var bound = new Offset(Math.Clamp(offset, part.Value.From.Value, part.Value.To.Value));
            return isBackward ? (part.Value.From, To: bound) : (From: bound, part.Value.To);
        });
        var starts = parts.Select(part => $"{part.Key.Partition}:{(isBackward ? part.Value.To : part.Value.From).Value}");
        return this with { Parts = parts, Cursor = string.Join(',', starts) };
    }

    /// <summary>Finds the offsets by `topic=`, `partition=`, `from=` and `value=`. The end is that of now: who writes meanwhile keeps nobody reading.</summary>
    /// <param name="cluster">Whose leaders are asked, each by itself: one that is silent hides its own partitions alone.</param>
    /// <param name="request">Of the search.</param>
    /// <param name="isolation">Where open transactions end it.</param>
    /// <param name="cancellation">Ends the asking.</param>
    public static async Task<SearchRange> Find(ConsoleCluster cluster, HttpRequest request, IsolationLevel isolation, CancellationToken cancellation)
    {
        var topic = request.Text("topic");
        var one = request.Number("partition", -1);
        var (from, value) = (request.Query["from"].ToString(), request.Number("value", 0));
        if (from is not ("" or "earliest" or "latest" or "end" or "offset" or "time"))
            throw new RefusedException($"Invalid from='{from}'. Use earliest, latest, end, offset or time.");
        var described = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        var wanted = described.SelectMany(found => found.Partitions).Where(partition => one < 0 || partition.Index == one).ToList();
        if (wanted.Count == 0) throw new RefusedException(one < 0 ? $"Topic {topic} does not exist." : $"Topic {topic} has no partition {one}.");

        var led = wanted.Where(partition => partition.Leader >= 0).ToLookup(partition => partition.Leader, partition => new TopicPartition(topic, partition.Index));
        var isByTime = from == "time" || (from == "end" && value > 0);
        var starting = Ask(Ends.Earliest);
        var timing = isByTime ? Ask(Math.Max(0, value)) : starting;
        var ends = await Ask(Ends.Latest).ConfigureAwait(false);
        var (starts, byTime) = (await starting.ConfigureAwait(false), await timing.ConfigureAwait(false));

        var parts = new Dictionary<TopicPartition, (Offset, Offset)>();
        foreach (var partition in led.SelectMany(some => some))
        {
            if (!starts.TryGetValue(partition, out var first) || !ends.TryGetValue(partition, out var next) || (isByTime && !byTime.ContainsKey(partition))) continue;
            var (start, end) = (first.Value, next.Value);
            var atTime = isByTime && byTime[partition].Value is >= 0 and var found ? found : end;
            var at = from switch
            {
                // who was away goes on where he was, but has not to see all that came meanwhile
                "end" => Math.Max(atTime, end - LimitMax / wanted.Count),
                "offset" => value,
                "time" => atTime,
                _ => start,
            };
            parts.Add(partition, (new Offset(Math.Clamp(at, start, end)), next));
        }

        return new SearchRange(parts, Tell(wanted.Where(partition => !parts.ContainsKey(new TopicPartition(topic, partition.Index)))));

        async Task<Dictionary<TopicPartition, Offset>> Ask(long timestamp)
        {
            var answers = await Task.WhenAll(led.Select(async leader =>
            {
                try
                {
                    return await cluster.Offsets(leader, timestamp, cancellation, isolation).WaitAsync(_patience, cluster.Time, cancellation).ConfigureAwait(false);
                }
                catch (Exception silent) when (silent is TimeoutException or BrokerException)
                {
                    return new Dictionary<TopicPartition, Offset>();
                }
            })).ConfigureAwait(false);
            return answers.SelectMany(answer => answer).ToDictionary();
        }
    }

    private static string? Tell(IEnumerable<PartitionDescription> missing)
    {
        var reasons = missing.GroupBy(partition => partition.Leader).Select(some => some.Key < 0
            ? $"{Name(some)} no leader" : $"{Name(some)} a leader (broker {some.Key}) that did not respond to ListOffsets").ToList();
        return reasons.Count == 0 ? null : $"Some messages cannot be read: {string.Join("; ", reasons)}.";

        static string Name(IEnumerable<PartitionDescription> some)
        {
            var indexes = some.Select(partition => partition.Index).ToList();
            var first = $"{string.Join(", ", indexes.Take(10))}{(indexes.Count > 10 ? " …" : "")}";
            return indexes.Count == 1 ? $"partition {first} has" : $"partitions {first} have";
        }
    }
}
