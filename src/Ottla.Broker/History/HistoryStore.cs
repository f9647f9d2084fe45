using Microsoft.Extensions.Logging;
using Ottla.Configuration.Settings;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Files;
using Ottla.Runtime.Logging;

namespace Ottla.Broker.History;

/// <summary>The samples that were taken at the multiples of one interval.</summary>
internal sealed record SampleTier(long IntervalMs, HistorySeries Series);

/// <summary>A broker's history on its disk. One caller at a time, which may block.</summary>
/// <remarks>
/// Each series has its own part of the space, so a flood of one kind cannot push out another. A write that fails is
/// not retried: its period becomes a gap.
/// </remarks>
internal sealed partial class HistoryStore
{
    /// <summary>What a crash of the machine can lose of writes that were not flushed.</summary>
    private const long UnflushedMs = TimeSpan.MillisecondsPerMinute;

    /// <summary>The last free space belongs to the logs and the metadata.</summary>
    private const long SparedBytesMax = 256 << 20;

    private readonly string _directory;
    private readonly HistorySeries _gaps;
    private readonly ILogger _log;
    private readonly SparseLog _failureLog;

    /// <summary>The gaps that are not on the disk yet. Neighbors of one cause are merged.</summary>
    private readonly List<HistoryBody.Gap> _unwrittenGaps = [];

    public HistoryStore(int broker, string directory, HistorySettings settings, BrokerHost host)
    {
        (Broker, _directory, Files, RetentionMs) = (broker, directory, host.Files, settings.RetentionMs);
        _log = host.Logs.CreateLogger(nameof(HistoryStore));
        _failureLog = new SparseLog(host.Time, TimeSpan.FromHours(1));
        _gaps = Series("gaps", sixtyFourths: 1);
        Changes = Series("changes", sixtyFourths: 9);
        Jumps = Series("jumps", sixtyFourths: 10);
        Tiers =
        [
            new(HistoryMessages.SampleIntervalMs, Series("1m", sixtyFourths: 12)),
            new(15 * TimeSpan.MillisecondsPerMinute, Series("15m", sixtyFourths: 10)),
            new(4 * TimeSpan.MillisecondsPerHour, Series("4h", sixtyFourths: 22)),
        ];

        HistorySeries Series(string name, int sixtyFourths) =>
            new(host.Files, directory, name, settings.BytesMax / 64 * sixtyFourths);
    }

    public int Broker { get; }

    public IFileSystem Files { get; }

    public long RetentionMs { get; }

    public HistorySeries Changes { get; }

    public HistorySeries Jumps { get; }

    /// <summary>The finest is first.</summary>
    public IReadOnlyList<SampleTier> Tiers { get; }

    private IEnumerable<HistorySeries> AllSeries =>
        [_gaps, Changes, Jumps, .. Tiers.Select(static tier => tier.Series)];

    /// <summary>Records the period between the previous run and this one. Call it before any other write.</summary>
    public void RecordStart(long startedMs)
    {
        var gap = Gap(GapCause.NotKept, fromMs: 0, startedMs);
        try
        {
            if (_gaps.FindLastFrame() is { } last)
            {
                var isStopped = HistoryFile.Read(Files, last)?.Gaps is [.., { ToMs: -1 }];
                var aliveMs = AllSeries.Max(static series => series.FindLastFrame()?.TimeMs ?? 0);
                gap = isStopped
                    ? Gap(GapCause.Stopped, last.TimeMs, startedMs)
                    : Gap(GapCause.Crashed, aliveMs - UnflushedMs, startedMs);
            }
        }
        catch (IOException failure)
        {
            LogFailure(failure);
        }

        AddGap(gap);
        WriteGaps(startedMs);
        EnsureFile(Changes, startedMs);
        EnsureFile(Jumps, startedMs);
    }

    public void RecordStop(long nowMs)
    {
        WriteGaps(nowMs);
        if (_unwrittenGaps.Count == 0)
            TryAppend(_gaps, nowMs, new HistoryBody { Gaps = [Gap(GapCause.Stopped, nowMs, toMs: -1)] });
    }

    /// <param name="fromMs">The time of the body's oldest entry.</param>
    public void Append(HistorySeries series, HistoryBody body, long fromMs, long toMs)
    {
        if (TryAppend(series, toMs, body))
            WriteGaps(toMs);
        else
            AddGap(Gap(GapCause.NotWritten, fromMs, toMs + 1));
    }

    public void AddGap(HistoryBody.Gap gap)
    {
        if (_unwrittenGaps.Find(other => other.Broker == gap.Broker && other.Cause == gap.Cause) is { } earlier)
            (earlier.FromMs, earlier.ToMs) = (Math.Min(earlier.FromMs, gap.FromMs), Math.Max(earlier.ToMs, gap.ToMs));
        else
            _unwrittenGaps.Add(gap);
    }

    public void WriteGaps(long nowMs)
    {
        if (_unwrittenGaps.Count > 0 && TryAppend(_gaps, nowMs, new HistoryBody { Gaps = [.. _unwrittenGaps] }))
            _unwrittenGaps.Clear();
    }

    public void Expire(long nowMs)
    {
        try
        {
            foreach (var series in AllSeries)
                series.Expire(nowMs, RetentionMs);
        }
        catch (IOException failure)
        {
            LogFailure(failure);
        }
    }

    /// <summary>Returns the gaps that concern all series.</summary>
    /// <exception cref="IOException">The directory cannot be listed.</exception>
    public List<HistoryBody.Gap> ReadGaps(long nowMs)
    {
        List<HistoryBody.Gap> gaps = [Gap(GapCause.NotKept, fromMs: 0, nowMs - RetentionMs), .. _unwrittenGaps];
        foreach (var body in Read(_gaps, fromMs: 0, nowMs, gaps))
            gaps.AddRange(body.Gaps.Where(static gap => gap.ToMs >= 0));
        return gaps;
    }

    /// <summary>Reads the frames since a time, the newest first, and adds what it cannot read to the gaps.</summary>
    /// <exception cref="IOException">The directory cannot be listed.</exception>
    public IEnumerable<HistoryBody> Read(HistorySeries series, long fromMs, long nowMs, List<HistoryBody.Gap> gaps)
    {
        EnsureFile(series, nowMs);
        var (frames, missing) = series.Scan(nowMs);
        gaps.AddRange(missing.Select(gap => Gap(gap.Cause, gap.FromMs, gap.ToMs)));
        for (var index = frames.Count - 1; index >= 0; index--)
        {
            if (frames[index].TimeMs < fromMs)
                continue;
            if (HistoryFile.Read(Files, frames[index]) is { } body)
                yield return body;
            else
                gaps.Add(Gap(GapCause.Damaged, index > 0 ? frames[index - 1].TimeMs : 0, frames[index].TimeMs + 1));
        }
    }

    public HistoryBody.Gap Gap(GapCause cause, long fromMs, long toMs) =>
        new()
        {
            Broker = Broker,
            Cause = cause,
            FromMs = fromMs,
            ToMs = toMs,
        };

    private void EnsureFile(HistorySeries series, long nowMs)
    {
        try
        {
            series.EnsureFile(nowMs);
        }
        catch (IOException failure)
        {
            LogFailure(failure);
        }
    }

    private bool TryAppend(HistorySeries series, long timeMs, HistoryBody body)
    {
        try
        {
            var space = Files.Space(_directory);
            if (space.UsableBytes < Math.Min(SparedBytesMax, space.TotalBytes / 50))
                throw new IOException("the disk is nearly full");
            series.Append(timeMs, body);
            return true;
        }
        catch (IOException failure)
        {
            LogFailure(failure);
            return false;
        }
    }

    private void LogFailure(IOException failure)
    {
        if (_failureLog.MaySay(out _))
            LogNotWritten(_log, _directory, failure.Message);
    }

    [LoggerMessage(
        EventId = 1690,
        Level = LogLevel.Warning,
        Message = "Cannot keep the history in {Directory}: {Reason}. ottla history will name the missing period. Nothing else is affected"
    )]
    private static partial void LogNotWritten(ILogger logger, string directory, string reason);
}
