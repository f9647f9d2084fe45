using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Gathering;
using Ottla.Diagnosis.Rules;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.TestSupport.Clients;

namespace Ottla.Cli.Tests.Incidents;

/// <summary>An operator changes the cluster between the two samples of a diagnosis.</summary>
[Long]
public sealed class PlannedWorkTests : IAsyncLifetime
{
    private static readonly TopicPartition Orders = new("orders", 0);

    private readonly GrowingCluster _cluster = new(
        ("offsets.topic.replication.factor", "2"),
        ("transaction.state.log.replication.factor", "2")
    );
    private SnapshotGatherer _gatherer = null!;

    public async ValueTask InitializeAsync()
    {
        await _cluster.GrowTo(2);
        await _cluster.Create("orders", [1]);
        using var shop = new RawClient(_cluster.Client, TimeProvider.System);
        for (var batch = 0; batch < 20; batch++)
            await shop.Produce("orders", bytes: 900_000);
        var options = new DiagnosisOptions(new Commands(_cluster.Address)) { TimeoutMs = 600_000 };
        _gatherer = new SnapshotGatherer(_cluster.Client, _cluster.Platform, options);
    }

    public ValueTask DisposeAsync()
    {
        _gatherer.Dispose();
        return _cluster.DisposeAsync();
    }

    [Fact]
    public Task A_deleted_topic_raises_no_warning() =>
        AssertNoWarningDespite(() => _cluster.Admin.DeleteTopics(["orders"]));

    [Fact]
    public async Task A_partition_that_has_moved_is_read_from_its_new_leader()
    {
        var snapshot = await AssertNoWarningDespite(async () =>
        {
            await Reassign([2]);
            await _cluster.WaitForLoad("0/0 1/1", "orders");
        });
        Assert.Equal(20, snapshot.Offsets.RangeOf(Orders)?.End);
    }

    [Fact]
    public async Task A_cancelled_move_is_not_taken_for_a_stalled_one()
    {
        await _cluster.Configure(ConfigResourceType.Topic, "orders", "follower.replication.throttled.replicas", "*");
        await _cluster.Configure(ConfigResourceType.Broker, "2", "follower.replication.throttled.rate", "1");
        await _cluster.WaitForMetadata();
        await Reassign([2]);
        await _cluster.WaitForMetadata();

        var snapshot = await AssertNoWarningDespite(() => Reassign(null));
        Assert.Equal([new PlacedReplica(Orders, 2)], snapshot.EndedCopies);
    }

    [Fact]
    public async Task An_unfinished_restore_is_named_as_advice()
    {
        var configs = new Dictionary<string, string?> { ["ottla.import"] = "restore:1" };
        (await _cluster.Admin.CreateTopics([new NewTopic("restored") { Configs = configs }]))[0].ThrowIfFailed();
        await _cluster.WaitForMetadata();

        var snapshot = await AssertNoWarningDespite(() => Task.CompletedTask);
        Assert.Contains(snapshot.SkippedChecks, skipped => skipped.Reason.Contains("a restore has not finished"));
    }

    private async Task Reassign(int[]? replicas)
    {
        var targets = new Dictionary<TopicPartition, IReadOnlyList<int>?> { [Orders] = replicas };
        (await _cluster.Admin.Replicas.Reassign(targets, mayChangeFactor: true))[Orders].ThrowIfFailed();
    }

    private async Task<ClusterSnapshot> AssertNoWarningDespite(Func<Task> change)
    {
        var startedMs = TimeProvider.System.MonotonicMs();
        var snapshot = await _gatherer.Gather(startedMs, CancellationToken.None);
        await change();
        await _cluster.WaitForMetadata();
        await _gatherer.SampleAgain(snapshot, startedMs, CancellationToken.None);

        Assert.Empty(AllRules.Apply(snapshot).Where(finding => finding.Harm > Harm.Advice).Select(Incident.TextOf));
        return snapshot;
    }
}
