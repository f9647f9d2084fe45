using System.Globalization;
using Ottla.Diagnosis.Findings;
using Ottla.Protocol.Extensions;

namespace Ottla.Diagnosis.History;

/// <summary>The brokers and periods that are missing from a merged history.</summary>
public sealed class HistoryGaps(IEnumerable<BrokerHistory> histories)
{
    /// <summary>A broker in a crash loop has thousands.</summary>
    private const int PeriodsPerCauseMax = 3;

    private readonly List<HistoryBody.Gap> _gaps =
    [
        .. histories
            .SelectMany(history => history.Body.Gaps)
            .DistinctBy(gap => (gap.Broker, gap.Cause, gap.FromMs, gap.ToMs)),
    ];

    /// <summary>Whether a broker could not be asked at all.</summary>
    public bool LacksBroker =>
        _gaps.Exists(gap => gap.Cause is GapCause.Unreachable or GapCause.Unsupported or GapCause.Disabled);

    /// <summary>The time from which the first broker has a history.</summary>
    public long BeginMs { get; } =
        histories
            .Where(history => !history.Body.Gaps.Exists(gap => gap.ToMs == long.MaxValue))
            .Select(history =>
                history.Body.Gaps.Where(gap => gap.Cause == GapCause.NotKept).Select(gap => gap.ToMs).Append(0).Max()
            )
            .DefaultIfEmpty()
            .Min();

    public static string FormatTime(long timeMs) =>
        DateTimeOffset
            .FromUnixTimeMilliseconds(timeMs)
            .ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>
    /// Whether events of a period may be missing. A broker that had stopped gracefully has missed none.
    /// </summary>
    public bool MayLackEvents(long fromMs, long toMs) =>
        _gaps.Exists(gap => gap.Cause is not (GapCause.Stopped or GapCause.NoSample) && gap.Overlaps(fromMs, toMs));

    /// <summary>Whether a sum may lack the part of a broker.</summary>
    public bool MayLackSample(long timeMs) => _gaps.Exists(gap => gap.Overlaps(timeMs, timeMs));

    /// <summary>Returns whole sentences.</summary>
    public IEnumerable<string> Describe()
    {
        var byBroker =
            from gap in _gaps
            group gap by (gap.Cause, gap.Broker) into same
            select (same.Key.Cause, same.Key.Broker, Periods: DescribePeriods([.. same]));
        return from entry in byBroker.OrderBy(entry => entry.Broker)
            group entry.Broker by (entry.Cause, entry.Periods) into brokers
            orderby brokers.Key.Cause descending
            select $"The history of {Phrases.Named("broker", brokers)} is missing{brokers.Key.Periods}: {ReasonOf(brokers.Key.Cause)}.";
    }

    private static string DescribePeriods(List<HistoryBody.Gap> gaps)
    {
        if (gaps.Exists(gap => gap is { FromMs: 0, ToMs: long.MaxValue }))
            return "";
        if (gaps.TrueForAll(gap => gap.FromMs == 0))
            return $" before {FormatTime(gaps.Max(gap => gap.ToMs))}";

        var latest = gaps.OrderBy(gap => gap.FromMs).TakeLast(PeriodsPerCauseMax).Select(DescribePeriod);
        var earlier =
            gaps.Count > PeriodsPerCauseMax ? $", and in {gaps.Count - PeriodsPerCauseMax:N0} earlier periods" : "";
        return $" {string.Join(", ", latest)}{earlier}";
    }

    private static string DescribePeriod(HistoryBody.Gap gap) =>
        gap switch
        {
            { FromMs: <= 0 } => $"before {FormatTime(gap.ToMs)}",
            _ when gap.ToMs - gap.FromMs <= 1 => $"at {FormatTime(gap.FromMs)}",
            _ => $"from {FormatTime(gap.FromMs)} to {FormatTime(gap.ToMs)}",
        };

    private static string ReasonOf(GapCause cause) =>
        cause switch
        {
            GapCause.NotKept => "it had not begun, or has expired",
            GapCause.Stopped => "the broker was stopped",
            GapCause.Crashed => "the broker did not stop gracefully",
            GapCause.Damaged => "a file is damaged or was deleted",
            GapCause.NotWritten => "it could not be written",
            GapCause.Dropped => "its files were deleted, by hand or to keep within ottla.history.max.bytes",
            GapCause.TooMuch => "there is too much to return, so choose a topic, a group or a shorter period",
            GapCause.Removed => "the broker was unregistered",
            GapCause.Unreachable => "the broker is down or does not respond",
            GapCause.Unsupported => "Apache Kafka and Ottla before 0.6.0 keep none",
            GapCause.Disabled => "it is turned off",
            _ => "no sample was taken or kept",
        };
}
