using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Snapshots;

/// <summary>The partitions of one consumer, and whether it keeps up with them as a whole.</summary>
/// <remarks>
/// A consumer may drain its partitions in turn, so the rate in one of them says nothing. It falls behind if it consumes
/// less than is produced, and its records also wait longer and longer. Either alone also occurs in a healthy consumer:
/// the first during a burst, and the second while it works through records that were written at once.
/// </remarks>
internal sealed class Workload
{
    /// <summary>A slow consumer reaches less than this share of the necessary speed.</summary>
    private const double SlowFraction = 0.9;

    /// <summary>The same where the times of commits or records are unknown, so that the speed is only rough.</summary>
    private const double ClearlySlowFraction = 0.7;

    /// <summary>Timing a partition costs two fetches.</summary>
    private const int TimedPartitionsMax = 4;

    private readonly ClusterSnapshot _cluster;
    private readonly Measurement? _measurement;

    /// <summary>The assigned partitions that get records, and that the consumer has not begun to commit.</summary>
    private readonly List<TopicPartition> _uncommitted;

    private Workload(ClusterSnapshot cluster, GroupSnapshot group, List<PartitionLag> lags)
    {
        _cluster = cluster;
        Lags = lags;
        var uncommitted = (Owner?.Assignment ?? []).Except(lags.Select(lag => lag.Partition));
        _uncommitted = [.. uncommitted.Where(partition => cluster.GrowthOf(partition) > 0)];

        // A measurement across a restart would count the downtime as slowness. For a job, the pauses do count.
        var measurement = lags.Exists(lag => lag.HasMoved) ? MeasureBetweenSamples(group.Id) : MeasureLastCommit();
        var spansRestart = group.SettledMs < measurement?.DurationMs + lags.Min(lag => lag.CommitHistory?.UnchangedMs);
        var runsRepeatedly = group.Activity?.Runs?.PausesMs.Length > 1;
        _measurement = spansRestart && !runsRepeatedly ? null : measurement;
    }

    public List<PartitionLag> Lags { get; }

    /// <summary>Null for the partitions of a group without members, or whose assignment is unknown.</summary>
    public MemberSnapshot? Owner => Lags[0].Owner;

    public IEnumerable<TopicPartition> Partitions => Lags.Select(lag => lag.Partition).Concat(_uncommitted);

    public double ProducedPerSecond => Partitions.Sum(_cluster.ProducedPerSecond);

    /// <summary>Null if no progress could be measured.</summary>
    public double? ConsumedPerSecond =>
        1000.0 * _measurement?.Advances.Sum(advance => advance.Records) / _measurement?.DurationMs;

    /// <summary>The records whose timestamps <see cref="FallsBehind"/> needs.</summary>
    public IEnumerable<Position> PositionsToTime =>
        HasDeficit(Fraction) ? TimedAdvances.SelectMany(advance => new[] { advance.Before, advance.After }) : [];

    public bool FallsBehind =>
        SpeedInRecordTime() is { } speed ? HasDeficit(Fraction) && speed < Fraction : HasDeficit(ClearlySlowFraction);

    private double Fraction => _measurement is { IsExact: true } ? SlowFraction : ClearlySlowFraction;

    private long Backlog =>
        Lags.Sum(lag => Math.Max(0, lag.ReadableRecords))
        + _uncommitted.Sum(partition => _cluster.Offsets.RangeOf(partition)!.Count);

    private IEnumerable<Advance> TimedAdvances =>
        (_measurement?.Advances ?? []).OrderByDescending(advance => advance.Lag.Lag).Take(TimedPartitionsMax);

    public static List<Workload> Of(ClusterSnapshot cluster, GroupSnapshot group, IEnumerable<PartitionLag> lags) =>
        [.. lags.GroupBy(lag => lag.Owner?.Description.Id).Select(own => new Workload(cluster, group, [.. own]))];

    private bool HasDeficit(double fraction)
    {
        var isOnTime = Lags.Exists(lag => lag.NextRecordAgeMs is not null) && !Lags.Exists(lag => lag.IsNextRecordLate);
        if (_measurement is null || isOnTime)
            return false;

        // The backlog must have built up over some time. Otherwise a short burst would count.
        var backlogMs = 1000 * Backlog / ProducedPerSecond;
        return ConsumedPerSecond < fraction * ProducedPerSecond
            && backlogMs >= PartitionLag.LateMsMin + _measurement.DurationMs;
    }

    /// <summary>
    /// By how many seconds of timestamps the consumer advances in a second, with each partition weighted by its lag.
    /// It is at least 1 for a consumer that delays each record on purpose.
    /// </summary>
    private double? SpeedInRecordTime()
    {
        var timed = TimedAdvances.Where(advance => SpanMsOf(advance) is not null).ToList();
        var timedLag = timed.Sum(advance => advance.Lag.Lag);
        if (_measurement is null || timedLag == 0)
            return null;

        var meanSpanMs = timed.Sum(advance => (double)advance.Lag.Lag * SpanMsOf(advance)) / timedLag;
        var movingShare = _measurement.Advances.Sum(advance => advance.Lag.Lag) / (double)Backlog;
        return movingShare * meanSpanMs / _measurement.DurationMs;
    }

    private long? SpanMsOf(Advance advance) => TimestampAt(advance.After) - TimestampAt(advance.Before);

    private long? TimestampAt(Position position) => _cluster.WaitingRecords.GetValueOrDefault(position)?.TimestampMs;

    /// <summary>
    /// One or two periodic commits can fall between the samples, so the duration is taken from the commits if possible.
    /// </summary>
    private Measurement? MeasureBetweenSamples(string group)
    {
        if (Lags.Exists(lag => lag.EarlierCommitted is null))
            return null;

        var first = ChangesIn(_cluster.EarlierOffsets!.Groups[group]);
        var second = ChangesIn(_cluster.Offsets.Groups[group]);
        if (first.Count < Lags.Count || second.Count < Lags.Count)
        {
            var sampled = Lags.Select(lag => new Advance(lag, lag.EarlierCommitted!.Value, lag.Committed));
            return Measurement.Of(sampled, Lags[0].SampleIntervalMs ?? 0, isExact: false);
        }

        var advances = Lags.Select((lag, index) => new Advance(lag, first[index].Offset, second[index].Offset));
        return Measurement.Of(
            advances,
            second.Max(point => point.AtMs) - first.Max(point => point.AtMs),
            isExact: true
        );
    }

    private List<CommitPoint> ChangesIn(GroupSample sample) =>
        [.. Lags.Select(lag => sample.Changes?.GetValueOrDefault(lag.Partition)).OfType<CommitPoint>()];

    /// <summary>For a consumer that commits less often than the samples are apart.</summary>
    private Measurement? MeasureLastCommit()
    {
        var latest = Lags.Select(lag => lag.CommitHistory).MinBy(history => history?.UnchangedMs);
        if (latest is null || latest.UnchangedMs >= 2L * latest.IntervalMs)
            return null;

        var roundStartAgoMs = latest.UnchangedMs + latest.IntervalMs;
        var round = Lags.FindAll(lag => lag.CommitHistory?.UnchangedMs < roundStartAgoMs);
        var advances = round.Select(lag => new Advance(lag, lag.Committed - lag.CommitHistory!.Step, lag.Committed));
        return Measurement.Of(advances, round.Min(lag => lag.CommitHistory!.IntervalMs), isExact: true);
    }

    private sealed record Advance(PartitionLag Lag, long From, long To)
    {
        public long Records => To - From;

        /// <summary>The last record that had been processed at the start.</summary>
        public Position Before => new(Lag.Partition, Math.Max(0, From - 1));

        /// <summary>The first record that had not been processed at the end.</summary>
        public Position After => new(Lag.Partition, To);
    }

    private sealed record Measurement(List<Advance> Advances, long DurationMs, bool IsExact)
    {
        public static Measurement? Of(IEnumerable<Advance> advances, long durationMs, bool isExact)
        {
            var forward = advances.Where(advance => advance.Records > 0).ToList();
            return forward.Count > 0 && durationMs > 0 ? new Measurement(forward, durationMs, isExact) : null;
        }
    }
}
