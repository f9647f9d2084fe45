using Ottla.Metadata.Log;
using Ottla.Metadata.Quorum;
using Ottla.Metadata.Raft.History;
using Ottla.Metadata.Raft.Messages;
using Ottla.Metadata.Raft.Quorum;
using Ottla.Metadata.Service;
using Ottla.Protocol.Primitives;
using static Ottla.Metadata.Tests.Quorum.QuorumOfThreeTests;

namespace Ottla.Metadata.Tests.Quorum;

public sealed class QuorumDamageTests
{
    private const int Topics = 12;

    /// <summary>Only the latest snapshot is kept, and the log's first segments are deleted.</summary>
    private static readonly MetadataLogLimits _oneSnapshot = new()
    {
        RecordBytesBetweenSnapshotsMax = 500,
        RetentionBytes = 1,
        SegmentBytes = 1_000,
    };

    [Theory, Long]
    [InlineData("changed")]
    [InlineData("truncated")]
    [InlineData("missing")]
    public async Task A_voter_without_its_snapshot_elects_no_empty_node_and_fetches_it_again(string fault)
    {
        // If its snapshots lag behind, a voter still has its whole log, and may lead with that.
        var disks = await TestWait.Until(() => DisksOfStoppedQuorum(), found => !HasFirstSegment(found[0]));
        var snapshot = disks[0].Paths(".checkpoint").Single();
        if (fault == "changed")
            disks[0].FlipBit(snapshot, 300);
        else if (fault == "truncated")
            disks[0].Truncate(snapshot, 300);
        else
            disks[0].Files.DeleteFile(snapshot);

        // It does not lead even if it seems to be the only voter. The next start then finds an empty log.
        var interrupted = new QuorumTestNode(1, disks[0]);
        interrupted.Open(VotersOf([interrupted]), limits: _oneSnapshot);
        Assert.NotEqual(QuorumRole.Leader, (await interrupted.Service.Position()).Role);
        await interrupted.Stop();

        List<QuorumTestNode> nodes = [new(1, disks[0].Copy()), new(2, disks[1]), new(3, disks[2])];
        var damaged = nodes[0];
        damaged.Open(VotersOf(nodes), limits: _oneSnapshot);
        Assert.True(damaged.Service.DamageReporter.AwaitsRefetch);
        var epoch = new LeaderEpoch(damaged.Service.Epoch.Value + 1);
        var vote = new QuorumRequest.Vote(
            new(nodes[1].Id, Uuid.Zero),
            new(damaged.Id, Uuid.Zero),
            epoch,
            LogPoint.Start,
            false
        );
        Assert.Equal((ErrorCode.None, false), Outcome((await damaged.Service.HandleQuorumRequest(vote)).Response));

        foreach (var node in nodes[1..])
            node.Open(VotersOf(nodes), limits: _oneSnapshot);

        await TestWait.Until(() => !damaged.Service.DamageReporter.AwaitsRefetch);
        Assert.Equal(Topics, damaged.Image.Topics.Count);
        Assert.Empty(damaged.Disk.Paths(".damaged"));
        foreach (var node in nodes)
            await node.Stop();

        static (ErrorCode, bool) Outcome(QuorumResponse response) =>
            (response.Error, ((QuorumResponse.Voted)response).IsGranted);
    }

    [Fact]
    public async Task A_voter_with_a_damaged_snapshot_and_its_whole_log_leads_with_all_metadata()
    {
        var limits = _oneSnapshot with { SegmentBytes = 1 << 20 };
        var disk = (await DisksOfStoppedQuorum(limits))[0];
        Assert.True(HasFirstSegment(disk));
        foreach (var snapshot in disk.Paths(".checkpoint"))
            disk.FlipBit(snapshot, 300);

        var node = new QuorumTestNode(1, disk);
        node.Open(VotersOf([node]), limits: limits);

        Assert.Equal(QuorumRole.Leader, (await node.Service.Position()).Role);
        await node.Until(one => one.Image.Topics.Count == Topics);
        await node.Stop();
    }

    [Theory]
    [InlineData(".log")]
    [InlineData(".checkpoint")]
    public async Task A_running_leader_replaces_its_damaged_files_to_fill_a_new_node(string suffix)
    {
        var leader = CreateNodes(1)[0];
        var voters = VotersOf([leader]);
        var hasSnapshots = suffix == ".checkpoint";
        leader.Open(voters, limits: hasSnapshots ? _oneSnapshot with { RecordBytesBetweenSnapshotsMax = 2_500 } : null);
        await Fill(await WaitForLeader([leader]));
        while (
            hasSnapshots && leader.Disk.Paths(".log")[0].EndsWith("00000000000000000000.log", StringComparison.Ordinal)
        )
            await leader.Create($"more-{leader.Image.Topics.Count}");

        var path = (await TestWait.Until(() => Task.FromResult(leader.Disk.Paths(suffix)), paths => paths.Length == 1))[
            0
        ];
        leader.Disk.FlipBit(path, 300);
        var broker = new QuorumTestNode(9, isController: false);
        broker.Format();
        broker.Open(voters);
        await broker.Until(node => node.Image.Topics.Count == leader.Image.Topics.Count);
        await broker.Stop();
        await leader.Stop();
    }

    [Theory, Long]
    [InlineData(0)]
    [InlineData(2 * Topics)]
    public async Task A_voter_keeps_its_log_and_stops_if_two_empty_voters_have_begun_another(int foreignTopics)
    {
        var survivor = new QuorumTestNode(1, (await DisksOfStoppedQuorum(new MetadataLogLimits()))[0]);
        var segment = survivor.Disk.Paths(".log").Single();
        var before = survivor.Disk.Files.ReadAll(segment, int.MaxValue);
        List<QuorumTestNode> emptied = [new(2), new(3)];
        var voters = VotersOf([survivor, .. emptied]);

        // Elections raise their epoch above the survivor's, so that it follows them.
        emptied.ForEach(node => node.Format());
        emptied.ForEach(node => node.Open(voters));
        var leader = await WaitForLeader(emptied);
        await leader.RegisterBroker();
        for (var i = 0; i < foreignTopics; i++)
            await leader.Create($"foreign{i}");
        while (leader.Service.Epoch.Value < 8)
        {
            foreach (var node in emptied)
                await node.Stop();
            emptied = emptied.ConvertAll(node => new QuorumTestNode(node.Id.Value, node.Disk.Copy()));
            voters = VotersOf([survivor, .. emptied]);
            emptied.ForEach(node => node.Open(voters));
            leader = await WaitForLeader(emptied);
        }

        survivor.Open(voters);
        await Assert.ThrowsAsync<ForeignHistoryException>(() => survivor.Until(_ => false));
        Assert.Equal(before, survivor.Disk.Files.ReadAll(segment, int.MaxValue));
        survivor.Kill();
        foreach (var node in emptied)
            await node.Stop();
    }

    [Fact]
    public async Task A_broker_keeps_its_log_and_stops_if_the_controller_has_begun_another()
    {
        var broker = new QuorumTestNode(9, isController: false);
        broker.Format();
        var first = await StartEmptyController();
        await first.Create("kept");
        broker.Open(VotersOf([first]));
        await broker.Until(node => node.Image.Topics.Find("kept") is not null);
        await broker.Stop();
        await first.Stop();
        var segment = broker.Disk.Paths(".log").Single();
        var before = broker.Disk.Files.ReadAll(segment, int.MaxValue);

        var second = await StartEmptyController();
        await second.Create("foreign");
        await second.Create("further");
        var restarted = new QuorumTestNode(9, broker.Disk.Copy(), isController: false);
        restarted.Open(VotersOf([second]));

        await Assert.ThrowsAsync<ForeignHistoryException>(() => restarted.Until(_ => false));
        Assert.Equal(before, restarted.Disk.Files.ReadAll(segment, int.MaxValue));
        restarted.Kill();
        await second.Stop();

        static async Task<QuorumTestNode> StartEmptyController()
        {
            var controller = new QuorumTestNode(1);
            controller.Format();
            controller.Open(VotersOf([controller]));
            await (await WaitForLeader([controller])).RegisterBroker();
            return controller;
        }
    }

    [Fact]
    public async Task After_a_restart_only_a_leader_of_the_same_history_may_cut_committed_records()
    {
        var disk = (await DisksOfStoppedQuorum(new MetadataLogLimits()))[0];
        using var log = disk.Open();
        var history = new CommittedHistory(disk.Files, log);
        var end = new Offset(1);

        Assert.False(history.TryGiveUpFrom(end, leadersId: null));
        Assert.False(history.TryGiveUpFrom(end, history.Id + 1));
        Assert.True(history.TryGiveUpFrom(end, history.Id));
        Assert.Equal(end, new CommittedHistory(disk.Files, log).CommittedEnd);
    }

    private static async Task Fill(QuorumTestNode leader)
    {
        await leader.RegisterBroker();
        for (var i = 0; i < Topics; i++)
            await leader.Create($"t{i}");
    }

    private static bool HasFirstSegment(Disk disk) =>
        disk.Paths(".log").Any(path => Path.GetFileName(path) == "00000000000000000000.log");

    private static async Task<List<Disk>> DisksOfStoppedQuorum(MetadataLogLimits? limits = null)
    {
        var nodes = CreateNodes(3);
        foreach (var node in nodes)
            node.Open(VotersOf(nodes), limits: limits ?? _oneSnapshot);

        await Fill(await WaitForLeader(nodes));
        foreach (var node in nodes)
            await node.Until(one => one.Image.Topics.Count == Topics);

        foreach (var node in nodes)
            await node.Stop();

        return nodes.ConvertAll(node => node.Disk.Copy());
    }
}
