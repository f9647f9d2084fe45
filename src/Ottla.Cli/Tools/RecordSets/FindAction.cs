using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Diagnosis.History;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets;
using Ottla.RecordSets.Reading;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>`ottla records find`. It searches the available partitions, and then fails if one was not.</summary>
/// <remarks>
/// It reads up to the last stable offsets with read_committed, for which brokers report the aborted records. What
/// follows is read twice with read_uncommitted: first for <see cref="TransactionOutcomes"/>, then for the matches.
/// </remarks>
internal sealed class FindAction(RecordSelection selection, ClusterClients cluster, CliContext context)
{
    private const long Latest = -1;

    private readonly List<string> _problems = [];
    private readonly Dictionary<string, TopicDescription> _topics = [];
    private readonly Dictionary<string, SkipCheck> _skipChecks = [];
    private readonly HistoryQuery _history = new(context.Time);

    /// <summary>Why it is unknown whether some records were skipped.</summary>
    private readonly HashSet<SkipCheck> _inconclusiveChecks = [];
    private TopicGroups? _groups;
    private string? _firstMissingSchema;
    private long _undecodedCount;
    private long _matchCount;

    public async Task Run()
    {
        var topics = await selection.DescribeTopics();
        foreach (var topic in topics)
            _topics[topic.Name] = topic;
        var lookup = await selection.FindRanges(topics);
        try
        {
            await Search([.. lookup.Ranges.Where(range => range.Length > 0)]);
            lookup.ThrowIfIncomplete();
        }
        catch (RecordSetException failure)
        {
            _problems.Add(failure.Message);
        }

        if (_firstMissingSchema is not null && !selection.IgnoresSchemaIds)
            _problems.Add(
                $"The filter saw {Amounts.Count(_undecodedCount, "record")} undecoded. {_firstMissingSchema} {RecordSelection.SchemaAdvice}"
            );
        _problems.AddRange(_groups?.Problems ?? []);

        context.Flush();
        var summary = context.Format == OutputFormat.Json ? context.Error : context.Out;
        summary.WriteLine(
            $"Found {Amounts.Count(_matchCount, "record")} in {NameList.Of(topics.Select(topic => topic.Name))}{selection.TimesText}."
        );
        if (_matchCount > 0)
            summary.WriteLine("Only groups that you may describe are listed.");
        foreach (var gap in _inconclusiveChecks.SelectMany(check => check.Gaps.Describe()).Distinct())
            summary.WriteLine(gap);
        context.Flush();
        if (_problems.Count > 0)
            throw new ToolException($"The result is incomplete. {string.Join(' ', _problems)}");
    }

    private async Task Search(List<OffsetRange> ranges)
    {
        var stableEnds = await ListEnds(ranges, IsolationLevel.ReadCommitted);
        var stable = ranges.ConvertAll(range => range with { To = Offset.Min(range.To, stableEnds[range.Partition]) });
        var unstable = ranges
            .Select(range => range with { From = Offset.Max(range.From, stableEnds[range.Partition]) })
            .Where(range => range.Length > 0)
            .ToList();

        using var progress = new Progress("searching", "offsets", ranges.Sum(range => range.Length), context);
        await PrintMatches(stable, IsolationLevel.ReadCommitted, progress, offsetsBefore: 0, record =>
            record.Transaction == TransactionMark.Aborted ? TransactionOutcome.Aborted : TransactionOutcome.Committed
        );
        if (unstable.Count == 0)
            return;
        var outcomes = await ReadOutcomes(unstable);
        await PrintMatches(
            unstable,
            IsolationLevel.ReadUncommitted,
            progress,
            stable.Sum(range => range.Length),
            outcomes.Of
        );
    }

    private async Task<TransactionOutcomes> ReadOutcomes(List<OffsetRange> ranges)
    {
        // A marker may follow the end of the selected range.
        var ends = await ListEnds(ranges, IsolationLevel.ReadUncommitted);
        var outcomes = new TransactionOutcomes();
        await using var consumer = cluster.CreateConsumer(IsolationLevel.ReadUncommitted, showsAborted: true);
        var scan = cluster.CreateScan(
            consumer,
            ranges.ConvertAll(range => range with { To = ends[range.Partition] }),
            onProgress: null
        );
        await scan.Run(Add, context.Cancelled);
        return outcomes;

        ValueTask Add(ConsumedRecord record)
        {
            outcomes.Add(record);
            return ValueTask.CompletedTask;
        }
    }

    private async Task<Dictionary<TopicPartition, Offset>> ListEnds(List<OffsetRange> ranges, IsolationLevel isolation)
    {
        var requested = ranges.ToDictionary(range => range.Partition, _ => Latest);
        var found = await cluster.Admin.ListOffsets(requested, isolation, context.Cancelled);
        var failed = found.Where(entry => entry.Value.Error != ErrorCode.None).Select(entry => entry.Key).ToList();
        if (failed.Count > 0)
            throw new RecordSetException($"The search stopped, because {NameList.Of(failed)} became unavailable.");
        return found.ToDictionary(entry => entry.Key, entry => entry.Value.Offset);
    }

    private async Task PrintMatches(
        List<OffsetRange> ranges,
        IsolationLevel isolation,
        Progress progress,
        long offsetsBefore,
        Func<ConsumedRecord, TransactionOutcome> outcomeOf
    )
    {
        var matcher = selection.CreateMatcher(CountUndecoded);
        var printer = new MatchPrinter(context);
        await using var consumer = cluster.CreateConsumer(isolation, showsAborted: true);
        var scan = cluster.CreateScan(consumer, ranges, scanned => progress.Report(offsetsBefore + scanned));
        await scan.Run(PrintIfMatching, context.Cancelled);

        async ValueTask PrintIfMatching(ConsumedRecord record)
        {
            var isMarker = record.Transaction is TransactionMark.CommitMarker or TransactionMark.AbortMarker;
            if (isMarker || !await matcher.Matches(record, context.Cancelled))
                return;
            _matchCount++;
            var verdicts = await CompareWithGroups(record);
            var decoded = await selection.Decoder.Decode(record, context.Cancelled);
            progress.Hide();
            printer.Print(decoded.ForDisplay, outcomeOf(record), verdicts);
        }
    }

    private async Task<List<GroupOutcome>> CompareWithGroups(ConsumedRecord record)
    {
        _groups ??= await TopicGroups.Read(cluster.Admin, _topics.Keys.ToHashSet(), context.Cancelled);
        var positions = _groups.In(new TopicPartition(record.Topic, record.Partition)).ToList();
        if (positions.Count == 0)
            return [];

        // The history is read after the offsets, so it has every commit that those show.
        if (!_skipChecks.TryGetValue(record.Topic, out var check))
            _skipChecks[record.Topic] = check = await SkipCheck.Read(
                _history,
                cluster.Admin,
                _topics[record.Topic],
                context
            );
        var outcomes = positions.ConvertAll(position => check.Decide(position, record.Offset, record.TimestampMs));
        if (outcomes.Exists(outcome => outcome.Verdict == GroupVerdict.SkipUnknown))
            _inconclusiveChecks.Add(check);
        return outcomes;
    }

    private void CountUndecoded(string problem)
    {
        _firstMissingSchema ??= problem;
        _undecodedCount++;
    }
}
