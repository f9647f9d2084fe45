using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Races.Networking;
using Ottla.Races.Scheduling;

namespace Ottla.Races.Replication;

/// <summary>Races appends, fetches and commits against leader changes, truncation, a slow disk and deletion.</summary>
/// <remarks>
/// Each round starts a few operations together. When nothing moves any more, no request may wait for something that has
/// already happened. The last round deletes the topic, after which every request must end.
/// </remarks>
internal sealed class PartitionScenario
{
    private const int Rounds = 3;

    private readonly ClusterModel _cluster = new();
    private readonly RealBroker _broker;
    private readonly MetadataLoop _metadata;
    private readonly FetchClients _fetchers;
    private readonly Producers _producers;
    private Server? _server;

    private PartitionScenario()
    {
        _broker = new RealBroker(_cluster);
        _metadata = new MetadataLoop(_cluster, _broker);
        _fetchers = new FetchClients(_cluster, _broker, _metadata);
        _producers = new Producers(_cluster, _broker);
        _cluster.Decided += _ => _fetchers.StartInCurrentEpoch();
        _fetchers.StartInCurrentEpoch();
    }

    /// <param name="usesSockets">Whether writes pass through the poller, a connection and the Produce handler.</param>
    public static void Run(bool usesSockets)
    {
        var scenario = Scheduler.Atomically(() => new PartitionScenario());
        using var server = usesSockets ? scenario.Listen() : null;
        for (var round = 0; round < Rounds; round++)
        {
            scenario.RunRound(deletes: false);
            scenario.CheckLog();
        }

        scenario.RunRound(deletes: true);
    }

    private Server Listen()
    {
        var server = new Server(
            new Endpoints([new ProduceEndpoint(Produce.Versions, _broker.Produce.Handle)], withArenas: [ApiKey.Produce])
        );
        _broker.Interrupter.Connections = new[] { server }.SelectMany(each => each.OpenConnections);
        return _server = server;
    }

    private void RunRound(bool deletes)
    {
        Trace.Add("a round begins");
        _broker.IsDiskSlow = Chance.OneIn(4);
        Action[] others =
        [
            ChangeLeaders,
            ChangeLeaders,
            ChangeLeaders,
            ChangeReplicas,
            _broker.Partition.Leader.CheckIsr,
            ListLatestOffset,
            LookUpTimestamp,
            ConfirmLeadership,
            AwaitCommitOfLog,
        ];
        for (var count = Chance.Between(1, 3); count > 0; count--)
            Scheduler.StartSoon("producer", Write);
        for (var count = Chance.Between(0, 3); count > 0; count--)
            Scheduler.StartSoon("operation", Chance.Of(others));
        if (Chance.OneIn(8))
            Scheduler.StartSoon("suspension", _metadata.SuspendBriefly);
        if (deletes)
        {
            Scheduler.Sleep(PausePolicy.NextPause());
            _fetchers.IsStopped = true;
            _metadata.Delete();
        }

        Scheduler.WaitUntilQuiet();
        Scheduler.BeginAtomicSection();
        _fetchers.CheckNoWakeUpIsLost();
        _producers.CheckNoWakeUpIsLost();
        Scheduler.EndAtomicSection();
    }

    private void CheckLog()
    {
        var log = _broker.Hosted.Log;
        var records = ModelRecord.Decode(log.ReadToEnd(Offset.Zero, int.MaxValue, true).Records);
        Scheduler.Check(
            records.DistinctBy(record => record.Value).Count() == records.Count,
            "A batch was written twice."
        );
        if (_cluster.Current.Isr.Contains(ClusterModel.Self))
            _cluster.CheckHasCommittedRecords(ClusterModel.Self, records);
        if (_cluster.Current.Leader != ClusterModel.Self)
        {
            _cluster.Elect(ClusterModel.Self);
            return;
        }

        Scheduler.Check(_broker.Partition.IsLeader, "The elected broker does not lead.");
        var isFullyReplicated = _cluster.Current.Isr.Length == _cluster.Current.Replicas.Length;
        Scheduler.Check(
            !isFullyReplicated || _broker.Hosted.HighWatermark == log.LogEndOffset,
            "The high watermark is stuck."
        );
    }

    private void Write()
    {
        if (_server is null)
            _producers.AppendThroughQueue();
        else
            _producers.ProduceThrough(_server);
    }

    /// <summary>Elects any member of the ISR, and often broker 1 again soon afterwards.</summary>
    private void ChangeLeaders()
    {
        _cluster.Elect(Chance.Of(_cluster.Current.Isr));
        if (Chance.OneIn(4))
            _cluster.RemoveFromIsr(ClusterModel.Self);
        if (Chance.OneIn(3))
            return;

        SometimesAwaitMetadata();
        _cluster.Elect(ClusterModel.Self);
        Scheduler.Start("offset lookup", ListLatestOffset);
        SometimesAwaitMetadata();
        Write();
    }

    private void SometimesAwaitMetadata()
    {
        if (!Chance.OneIn(4))
            Scheduler.WaitUntil(() => _metadata.HasAppliedAll, TimeSpan.FromSeconds(1));
        Scheduler.Sleep(Chance.Delay());
    }

    private void ChangeReplicas()
    {
        // A sole replica commits before its flush, which the consumer's check does not allow for.
        if (Chance.OneIn(2) && !_broker.FlushesEveryRecord)
            _cluster.Reassign();
        else
            _cluster.RemoveFromIsr(Chance.Between(1, 3));
    }

    /// <summary>The latest offset must include every record that was committed before the request (KIP-207).</summary>
    private void ListLatestOffset()
    {
        const long latest = -1;
        var (epoch, committedEnd) = (_cluster.Epoch, _cluster.CommittedEnd);
        var partition = new ListOffsetsRequest.ListOffsetsPartition { Timestamp = latest, CurrentLeaderEpoch = epoch };
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = "t", Partitions = [partition] }],
        };
        using var context = RealBroker.CreateContext(version: 9);
        Scheduler.WaitUntil(() => _broker.Partition.LeaderEpoch.Value >= epoch, TimeSpan.FromSeconds(1));

        var result = Scheduler.Await(_broker.ListOffsets.Handle(request, context).AsTask())!.Topics[0].Partitions[0];
        Trace.AddOutcome($"ListOffsets {result.ErrorCode}");
        Scheduler.Check(
            result.ErrorCode != ErrorCode.None || result.Offset >= committedEnd,
            "The latest offset went backwards."
        );
    }

    /// <summary>A truncation during the search must not look like damage.</summary>
    private void LookUpTimestamp() => _broker.Partition.Log?.MaxTimestampOffset();

    private void ConfirmLeadership()
    {
        var epoch = _broker.Partition.LeaderEpoch;
        var wasDeposed = _cluster.Current.Leader != ClusterModel.Self;
        var error = Scheduler.Await(_broker.Partition.Leader.LeadershipChecks.Confirm(epoch));
        Trace.AddOutcome($"leadership check {error}");
        Scheduler.Check(error != ErrorCode.None || !wasDeposed, "A lost leadership was confirmed.");
    }

    /// <summary>A coordinator does this before it serves what it has loaded.</summary>
    private void AwaitCommitOfLog()
    {
        var (epoch, end) = Scheduler.Atomically(() => (_broker.Partition.LeaderEpoch, _broker.Hosted.Log.LogEndOffset));
        var error = Scheduler.Await(_broker.Partition.Leader.WhenCommitted(epoch));
        Scheduler.Check(
            error != ErrorCode.None || _broker.Hosted.HighWatermark >= end,
            "An uncommitted log was called committed."
        );
    }
}
