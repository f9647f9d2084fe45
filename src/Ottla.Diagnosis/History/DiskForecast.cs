using Ottla.Protocol.Extensions;

namespace Ottla.Diagnosis.History;

/// <param name="GrowthPerDay">In bytes. Null if the samples cover too short a time.</param>
public sealed record DiskGrowth(int Broker, HistoryBody.Disk Latest, double? GrowthPerDay)
{
    /// <summary>Null unless it grows.</summary>
    public double? DaysUntilFull => GrowthPerDay > 0 ? Latest.FreeBytes / GrowthPerDay : null;
}

/// <param name="Bytes">The size of all replicas.</param>
public sealed record PrefixGrowth(string Prefix, int Topics, long Bytes, double? GrowthPerDay);

/// <summary>Fits a straight line through the sizes of each disk, and of the topics with a common prefix.</summary>
/// <remarks>
/// Each broker has its own line, so a period in which one is missing does not look like a change in size.
/// </remarks>
public static class DiskForecast
{
    /// <summary>A shorter time shows only the last burst or the last deleted segment.</summary>
    public const long CoveredMsMin = 30 * TimeSpan.MillisecondsPerMinute;

    public static IEnumerable<DiskGrowth> OfDisks(IEnumerable<BrokerHistory> histories) =>
        from history in histories
        from sample in history.Body.Samples
        from disk in sample.Disks
        group (sample.TimeMs, Disk: disk) by (history.Broker, disk.Path) into series
        let sizes = series.Select(point => (point.TimeMs, point.Disk.TotalBytes - point.Disk.FreeBytes)).ToList()
        select new DiskGrowth(series.Key.Broker, series.Last().Disk, GrowthPerDay(sizes));

    /// <summary>Returns the fastest growing first.</summary>
    public static IEnumerable<PrefixGrowth> OfPrefixes(IEnumerable<BrokerHistory> histories) =>
        from part in histories.SelectMany(history => PartsOf(history.Body.Samples))
        group part by part.Prefix into parts
        let growth = parts.Any(part => part.GrowthPerDay is not null) ? parts.Sum(part => part.GrowthPerDay) : null
        let bytes = parts.Sum(part => part.Topics.Sum(topic => topic.DiskBytes))
        let topics = parts.SelectMany(part => part.Topics).DistinctBy(topic => topic.Name).Count()
        orderby growth descending, bytes descending
        select new PrefixGrowth(parts.Key, topics, bytes, growth);

    /// <summary>The name up to its first separator. Kafka's internal topics begin with separators.</summary>
    public static string PrefixOf(string topic)
    {
        const string Separators = ".-_";
        var start = Math.Max(0, topic.AsSpan().IndexOfAnyExcept(Separators));
        var length = topic.AsSpan(start).IndexOfAny(Separators);
        return length < 0 ? topic : topic[..(start + length)];
    }

    private static IEnumerable<BrokerPart> PartsOf(List<HistoryBody.Sample> samples)
    {
        var byPrefix = samples.ConvertAll(sample =>
            (sample.TimeMs, Topics: sample.Topics.ToLookup(topic => PrefixOf(topic.Name)))
        );
        foreach (var latest in byPrefix.TakeLast(1).SelectMany(point => point.Topics))
        {
            var sizes = byPrefix.ConvertAll(point =>
                (point.TimeMs, point.Topics[latest.Key].Sum(topic => topic.DiskBytes))
            );
            yield return new BrokerPart(latest.Key, latest, GrowthPerDay(sizes));
        }
    }

    /// <summary>The slope by least squares. The points are in the order of their times.</summary>
    private static double? GrowthPerDay(List<(long TimeMs, long Bytes)> points)
    {
        if (points[^1].TimeMs - points[0].TimeMs < CoveredMsMin)
            return null;

        var meanMs = points.Average(point => point.TimeMs);
        var meanBytes = points.Average(point => point.Bytes);
        var covariance = points.Sum(point => (point.TimeMs - meanMs) * (point.Bytes - meanBytes));
        var variance = points.Sum(point => (point.TimeMs - meanMs) * (point.TimeMs - meanMs));
        return covariance / variance * TimeSpan.MillisecondsPerDay;
    }

    private sealed record BrokerPart(string Prefix, IEnumerable<HistoryBody.TopicUse> Topics, double? GrowthPerDay);
}
