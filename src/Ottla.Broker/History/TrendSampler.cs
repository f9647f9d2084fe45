using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Replication;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.History;

/// <summary>Reads the sizes and rates of a broker's topics for one tier of samples. One caller at a time.</summary>
internal sealed class TrendSampler(Partitions partitions, TimeProvider time, long startedAt)
{
    private Dictionary<Uuid, Totals> _previous = [];
    private long _previousAt = startedAt;

    /// <summary>The rates are the averages since the previous call.</summary>
    public List<HistoryBody.TopicUse> SampleTopics()
    {
        var seconds = Math.Max(1, time.GetElapsedTime(_previousAt).TotalSeconds);
        Dictionary<Uuid, Totals> current = [];
        List<HistoryBody.TopicUse> uses = [];
        foreach (var topic in partitions.Topics)
        {
            var (totals, before) = (TotalsOf(topic), _previous.GetValueOrDefault(topic.Id));
            if (totals != default)
                current[topic.Id] = totals;

            var use = new HistoryBody.TopicUse
            {
                Name = topic.Name,
                RecordsIn = Rate(totals.RecordsIn, before.RecordsIn, seconds),
                BytesIn = Rate(totals.BytesIn, before.BytesIn, seconds),
                BytesOut = Rate(totals.BytesOut, before.BytesOut, seconds),
            };
            AddSizes(topic, use);
            if (use.DiskBytes > 0 || totals != before)
                uses.Add(use);
        }

        (_previous, _previousAt) = (current, time.GetTimestamp());
        return [.. uses.OrderBy(static use => use.Name, StringComparer.Ordinal)];
    }

    /// <summary>A counter restarts if the topic leaves this broker and returns. Fewer digits compress better.</summary>
    private static double Rate(long total, long before, double seconds) =>
        (float)((total >= before ? total - before : total) / seconds);

    private static Totals TotalsOf(HostedTopic topic)
    {
        var counts = new TrafficCounts();
        topic.Traffic.AddTo(counts);
        return new Totals(counts.MessagesIn, counts.BytesIn, counts.BytesOut);
    }

    private static void AddSizes(HostedTopic topic, HistoryBody.TopicUse use)
    {
        foreach (var partition in topic.Partitions)
        {
            var bytes = partition?.Log?.SizeInBytes ?? 0;
            use.DiskBytes += bytes;
            use.LeaderBytes += partition is { IsLeader: true } ? bytes : 0;
        }
    }

    private readonly record struct Totals(long RecordsIn, long BytesIn, long BytesOut);
}
