using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Races.Scheduling;

namespace Ottla.Races.Replication;

/// <summary>
/// Brings the controller's decisions to the real broker, and lets it follow the leaders of the model.
/// </summary>
internal sealed class MetadataLoop
{
    private static readonly TimeSpan _retryInterval = TimeSpan.FromMilliseconds(100);

    private readonly ClusterModel _cluster;
    private readonly RealBroker _broker;
    private readonly Queue<PartitionRegistration> _decisions = [];
    private ScheduledThread? _fetcher;
    private bool _isDeleting;

    public MetadataLoop(ClusterModel cluster, RealBroker broker)
    {
        (_cluster, _broker) = (cluster, broker);
        cluster.Decided += OnDecided;
        Scheduler.Start("metadata", Run);
    }

    /// <summary>Counts the changes after which a refused request is worth retrying.</summary>
    public int ChangeCount { get; private set; }

    public bool HasAppliedAll { get; private set; } = true;

    /// <summary>Deletes the topic, which ends the loop.</summary>
    public void Delete() => _isDeleting = true;

    public void SuspendBriefly()
    {
        _broker.Partition.SetLeadershipSuspended(true);
        Scheduler.Sleep(Chance.Delay());
        _broker.Partition.SetLeadershipSuspended(false);
        ChangeCount++;
    }

    private void OnDecided(PartitionRegistration registration)
    {
        HasAppliedAll = false;
        _decisions.Enqueue(registration);
        // The failure detector's notice can arrive before or after the metadata.
        if (Chance.OneIn(3))
            Scheduler.StartSoon("notice", () => _broker.Partition.EndLeadershipBefore(registration.LeaderEpoch));
    }

    private void Run()
    {
        while (true)
        {
            Scheduler.WaitUntil(() => _decisions.Count > 0 || _broker.HasDeferredChange || _isDeleting);
            if (_isDeleting)
                break;
            if (_decisions.Count > 0)
                ApplyNext();
            else
                RetryDeferred();
            StartFollowing();
            ChangeCount++;
            HasAppliedAll = _decisions.Count == 0;
        }

        _broker.Partition.Close(ErrorCode.UnknownTopicOrPartition);
        _broker.Directories.Delete(_broker.Partition.Name);
    }

    private void ApplyNext()
    {
        Scheduler.Sleep(Chance.Delay());
        // One metadata image can contain several decisions.
        while (_decisions.Count > 1 && Chance.OneIn(4))
            _decisions.Dequeue();
        var registration = _decisions.Dequeue();
        Trace.Add($"applies epoch {registration.LeaderEpoch}, partition epoch {registration.PartitionEpoch}");
        _broker.Partition.Apply(registration, _broker.Hosted);
        var mayBeInSync = registration.Isr.Contains(ClusterModel.Self);
        Scheduler.Check(
            mayBeInSync || !_broker.Partition.Standing.IsInSync,
            "A replica outside the ISR counts as in sync."
        );
    }

    private void RetryDeferred()
    {
        var partition = _broker.Partition;
        Scheduler.Sleep(_retryInterval);
        _broker.HasDeferredChange = false;
        Trace.AddOutcome(partition.AwaitsLogComparison ? "logs compared" : "deferred change retried");
        partition.Standing.MarkCompared(partition.LeaderEpoch);
        partition.ApplyDeferred();
    }

    private void StartFollowing()
    {
        var registration = _broker.Partition.Registration!;
        if (registration.Leader == ClusterModel.Self)
            return;

        var previous = _fetcher;
        _fetcher = Scheduler.Start("replica fetcher", () =>
        {
            Scheduler.WaitUntil(() => previous?.HasEnded != false);
            Follow(registration.LeaderEpoch);
        });
    }

    /// <summary>Truncates and appends until the real log equals the leader's, or the epoch has ended.</summary>
    private void Follow(LeaderEpoch epoch)
    {
        var follower = _broker.Partition.Follower;
        FollowerPosition? next;
        while (!follower.TryGetPosition(epoch, out next))
            Scheduler.Sleep(_retryInterval);

        while (next is { } position && _cluster.Current.LeaderEpoch == epoch)
        {
            var command = RespondAsLeader(position);
            Trace.AddOutcome($"follower {command.Action}");
            var outcome = follower.Apply(command, new PendingBatch[2]);
            if (follower.FlushIfDue() is { } flush)
                Scheduler.Await(flush);

            var hasCaughtUp = command is { Action: FollowerAction.Append, Records.IsEmpty: true };
            next = outcome.Error == ErrorCode.None && !hasCaughtUp ? outcome.Position : null;
        }
    }

    private FollowerCommand RespondAsLeader(FollowerPosition position)
    {
        var current = _cluster.Current;
        var log = _cluster.Logs[current.Leader];
        var from = (int)position.LogEnd.Value;
        var (epoch, end) = log.EndOf(position.LastEpoch.Value);
        if (from > 0 && (epoch < position.LastEpoch.Value || end < from))
            return new(
                default,
                current.LeaderEpoch,
                FollowerAction.TruncateToEpoch,
                new Offset(end),
                new LeaderEpoch(epoch)
            );

        // The fetch commits all that broker 1 has, because the other follower has the whole log.
        if (from > 0)
            _cluster.RecordCommit(from - 1, log[from - 1].Value);
        _broker.CommittedByOthers = Math.Max(_broker.CommittedByOthers, from);
        if (from == log.Count && !current.Isr.Contains(ClusterModel.Self))
            _cluster.SetIsr([.. current.Isr, ClusterModel.Self]);
        var records = log.Skip(from).SelectMany(record => record.Encode()).ToArray();
        return new(
            default,
            current.LeaderEpoch,
            FollowerAction.Append,
            Records: records,
            HighWatermark: position.LogEnd
        );
    }
}
