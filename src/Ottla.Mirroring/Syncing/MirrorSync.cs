using Ottla.Client.Clusters;
using Ottla.Mirroring.Copying;
using Ottla.Mirroring.Model;
using Ottla.Protocol.Primitives;

namespace Ottla.Mirroring.Syncing;

/// <summary>The coordinator's periodic work for one mirror: everything other than records. Its owner serializes the rounds.</summary>
/// <remarks>It keeps nothing that the next coordinator needs. The results of the last round can be read from any thread.</remarks>
internal sealed class MirrorSync(SourceCluster source, Destination destination, MirrorHost host)
{
    /// <summary>Bounds a describe response and the log.</summary>
    private const int ProblemsMax = 100;

    /// <summary>The time of the last sync is stored this often within `delete.retention.ms`, but at most once in the given time.</summary>
    private const int StoresPerRetention = 8, StoreIntervalMsMin = 1_000;

    /// <summary>Group offsets normally wait for one round.</summary>
    private const int PatienceMs = 2_000;

    private Checkpoint? _pending;
    private List<GroupProblem> _groupProblems = [];

    public GroupSync Groups { get; } = new(source, destination, host);

    public SchemaSync Schemas { get; } = new(source, host);

    public IReadOnlyList<string> Problems { get; private set; } = [];

    /// <summary>When the group offsets that were last copied were read; 0 if this coordinator has copied none.</summary>
    public long GroupsCopiedMs { get; private set; }

    /// <summary>The source's end offsets of promoted topics.</summary>
    public IReadOnlyDictionary<TopicPartition, long> PromotedSourceEnds { get; private set; } = new Dictionary<TopicPartition, long>();

    /// <summary>Called when newer offsets may have been committed, by a promotion or by another coordinator.</summary>
    public void DropCheckpoint() => _pending = null;

    /// <summary>Failures become <see cref="Problems"/>.</summary>
    public async Task Round(Mirror mirror, CancellationToken cancellation)
    {
        List<string> problems = [];
        await Attempt("The source cannot be read", async () =>
        {
            var metadata = await source.Metadata(null, cancellation).ConfigureAwait(false);
            await ReadPromoted(mirror, metadata, cancellation).ConfigureAwait(false);
            problems.AddRange(LeftBehind(mirror, metadata, host.View()).Select(problem => problem.ToString()));
            if (mirror.Definition.IsPromoted) return;
            await Attempt("Topics and configs are not copied", () => SyncTopics(mirror, metadata, problems, cancellation))
                .ConfigureAwait(false);
            if (mirror.Definition.IsPaused && host.View().FilledBy(mirror).All(topic => topic.State.IsPaused)) return;
            await Attempt("Group offsets are not copied", () => SyncGroups(mirror, metadata, problems, cancellation)).ConfigureAwait(false);
            if (mirror.Definition.CopiesSchemas)
                await Attempt("Schemas are not copied", () => Schemas.Run(trustsLastRun: true, cancellation)).ConfigureAwait(false);
            if (mirror.Definition.CopiesAcls && _pending is { } checkpoint)
                await Attempt("ACLs are not copied", () => AclSync.Run(mirror, checkpoint, source.Admin, destination.Admin, cancellation))
                    .ConfigureAwait(false);
        }).ConfigureAwait(false);

        // The details of one outage vary from round to round.
        var shown = problems.Take(ProblemsMax).ToList();
        foreach (var added in shown.ExceptBy(Problems.Select(Subject), Subject)) MirrorLog.Problem(host.Log, mirror.Name, added);
        Problems = shown;

        static string Subject(string problem) => problem.Split(':')[0];

        async Task Attempt(string effect, Func<Task> step)
        {
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (Exception failure) when (MirrorHost.IsReported(failure))
            {
                problems.Add($"{effect}: {failure.Message}");
            }
        }
    }

    /// <summary>The source's topics whose late records no comparison of end offsets can find.</summary>
    private static IEnumerable<TopicProblem> LeftBehind(Mirror mirror, ClusterMetadata metadata, MirrorView view)
    {
        var copies = view.TopicsOf(mirror.Name).ToDictionary(copy => copy.Name);
        foreach (var topic in metadata.Topics.Values.Where(topic => topic is { IsInternal: false, Partitions.Count: > 0 }))
        {
            var copy = copies.GetValueOrDefault(topic.Name);
            if (copy is null && mirror.Definition.IsPromoted && mirror.Selects(topic.Name))
                yield return new(topic.Name, "it exists at the source, but the promoted mirror has no copy of it.");
            else if (copy is { Import.IsImporting: false } && !copy.IsCopyOf(topic.Id))
                yield return new(topic.Name, "it was created again at the source, and the promoted copy has none of its new records.");
        }
    }

    private async Task SyncTopics(Mirror mirror, ClusterMetadata metadata, List<string> problems, CancellationToken cancellation)
    {
        var found = await new TopicSync(mirror, source, destination, host).Run(metadata, cancellation).ConfigureAwait(false);
        problems.AddRange(found.Select(problem => problem.ToString()));
    }

    private async Task SyncGroups(Mirror mirror, ClusterMetadata metadata, List<string> problems, CancellationToken cancellation)
    {
        var reports = await destination.Reports(mirror.Name, cancellation).ConfigureAwait(false);
        if (reports.WasRefused) await destination.Imports(mirror.Name).CheckBrokers(cancellation).ConfigureAwait(false);
        var view = host.View();
        var changes = view.FilledBy(mirror).Select(topic => new TopicChange(topic, NextState(topic, reports)));
        await destination.Change(changes.Where(change => change.State != change.Topic.State), cancellation).ConfigureAwait(false);
        var wanted = TopicSync.Wanted(mirror, metadata, view).Select(topic => topic.Name).ToHashSet();
        if (_pending?.IsObsolete(view, wanted, reports) == true) _pending = null;
        if (_pending?.Awaited(reports) is [var first, ..] awaited)
        {
            if (_pending.Groups.Count > 0 && host.NowMs - _pending.EndedMs > PatienceMs + mirror.Definition.SyncIntervalMs)
                problems.Add(
                    $"Group offsets wait for records or transaction markers: {awaited.Count} partition(s) are behind, such as {first}.");
        }
        else if (_pending is not null)
        {
            _groupProblems = await Groups.Publish(_pending, wanted.Contains, isFinal: false, cancellation).ConfigureAwait(false);
            (GroupsCopiedMs, _pending) = (_pending.BegunMs, null);
        }

        problems.AddRange(_groupProblems.Select(problem => problem.ToString()));
        _pending ??= await Groups.Take(mirror, cancellation).ConfigureAwait(false);
    }

    /// <summary>Adds what only the current leaders know: permanent stops, and until when the copy is complete.</summary>
    private TopicState NextState(MirroredTopic topic, LeaderReports reports)
    {
        var state = topic.State;
        var statuses = topic.Partitions.Select(reports.Partitions.GetValueOrDefault).ToList();
        var stops = new Dictionary<int, StopKind>(state.Stops ?? []);
        foreach (var status in statuses.OfType<PartitionStatus>())
        {
            if (PartitionCopy.IsPermanent(status.Stop) && stops.Count < TopicState.StopsMax) stops[status.Partition] = status.Stop!.Value;
        }

        if (stops.Count > (state.Stops?.Count ?? 0)) state = state with { Stops = stops };
        if (TombstoneRetention.Of(topic.Configs) is not { } retentionMs || statuses.Exists(status => status?.SyncedMs is null))
            return state;
        var syncedMs = Math.Min(statuses.Min(status => status!.SyncedMs!.Value), host.NowMs);
        var isDue = syncedMs - state.SyncedMs >= Math.Max(retentionMs / StoresPerRetention, StoreIntervalMsMin);
        return isDue ? state with { SyncedMs = syncedMs } : state;
    }

    private async Task ReadPromoted(Mirror mirror, ClusterMetadata metadata, CancellationToken cancellation)
    {
        var partitions =
            from copy in host.View().TopicsOf(mirror.Name)
            let topic = metadata.Topic(copy.Name)
            where !copy.Import.IsImporting && topic is not null && copy.IsCopyOf(topic.Id)
            from partition in TopicSync.PartitionsOf(topic)
            select partition;
        var latest = partitions.ToDictionary(partition => partition, _ => SourceCluster.Latest);
        var ends = await source.Admin.ListAvailableOffsets(latest, cancellation: cancellation).ConfigureAwait(false);
        PromotedSourceEnds = ends.Where(end => end.Value.Error == ErrorCode.None).ToDictionary(end =>
            end.Key, end => end.Value.Offset.Value);
    }
}
