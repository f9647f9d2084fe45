using Ottla.Broker.Replication;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Races.Scheduling;

namespace Ottla.Races.Replication;

/// <summary>The controller, the logs of brokers 2 and 3, and what clients were told is committed.</summary>
/// <remarks>
/// Brokers 2 and 3 learn of each decision at once, and broker 1, the real one, later. A committed record must be in the
/// log of every ISR member at all times. So an acknowledgement under a lost leadership fails the run.
/// </remarks>
internal sealed class ClusterModel : IAlterPartitionManager
{
    public const int Self = 1;

    public static readonly Uuid DirectoryId = new(3, 4);

    private static readonly int[] _brokers = [1, 2, 3];

    private int _lastValue;

    public event Action<PartitionRegistration>? Decided;

    public PartitionRegistration Current { get; private set; } =
        Register(_brokers, _brokers, Self, epoch: 0, partitionEpoch: 0);

    public int Epoch => Current.LeaderEpoch.Value;

    public Dictionary<int, ModelLog> Logs { get; } = new() { [2] = [], [3] = [] };

    /// <summary>The values that were acknowledged or read, by offset.</summary>
    public Dictionary<int, int> Committed { get; } = [];

    public int CommittedEnd => Committed.Keys.DefaultIfEmpty(-1).Max() + 1;

    public int NextValue() => ++_lastValue;

    public void RecordCommit(long offset, int value)
    {
        Trace.Add($"value {value} is committed at offset {offset}");
        Scheduler.Check(
            Committed.GetValueOrDefault((int)offset, value) == value,
            "Two records are committed at one offset."
        );
        Committed[(int)offset] = value;
        CheckIsrMembers();
    }

    public void CheckHasCommittedRecords(int broker, List<ModelRecord> log)
    {
        foreach (var (offset, value) in Committed)
        {
            if (log.ElementAtOrDefault(offset).Value != value)
                Scheduler.Fail($"Broker {broker} is in the ISR, but lacks the committed offset {offset}.");
        }
    }

    public void Elect(int leader)
    {
        if (!Current.Isr.Contains(leader))
            return;
        if (leader != Self)
            WriteAsModelLeader(leader);
        Decide(Current.Replicas, Current.Isr, leader, Epoch + 1);
    }

    public void RemoveFromIsr(int broker)
    {
        if (broker != Current.Leader && Current.Isr.Contains(broker))
            SetIsr([.. Current.Isr.Except([broker])]);
    }

    public void SetIsr(int[] isr) => Decide(Current.Replicas, isr, Current.Leader, Epoch);

    /// <summary>Makes the leading broker 1 the sole replica, or adds the other replicas again.</summary>
    public void Reassign()
    {
        if (Current.Leader != Self)
            return;
        if (Current.Replicas.Length == 1)
            Decide(_brokers, [Self], Self, Epoch);
        else
            Decide([Self], [Self], Self, Epoch + 1);
    }

    public void Propose(Partition partition, IsrProposal proposal) => Scheduler.StartSoon("AlterPartition", () =>
        {
            var result = AlterPartition(proposal);
            Trace.AddOutcome($"AlterPartition {result.Error}");
            Scheduler.Sleep(Chance.Delay());
            partition.Leader.HandleAlterPartitionResult(proposal, result);
        });

    private static PartitionRegistration Register(
        int[] replicas,
        int[] isr,
        int leader,
        int epoch,
        int partitionEpoch
    ) =>
        new()
        {
            Replicas = replicas,
            Isr = isr,
            Directories = Array.ConvertAll(replicas, _ => DirectoryId),
            Leader = leader,
            LeaderEpoch = new LeaderEpoch(epoch),
            PartitionEpoch = partitionEpoch,
        };

    private AlterPartitionResult AlterPartition(IsrProposal proposal)
    {
        if (proposal.LeaderEpoch != Current.LeaderEpoch)
            return AlterPartitionResult.Failed(ErrorCode.FencedLeaderEpoch);
        if (proposal.PartitionEpoch != Current.PartitionEpoch)
            return AlterPartitionResult.Failed(ErrorCode.InvalidUpdateVersion);

        SetIsr(proposal.Isr);
        return new(ErrorCode.None, Current.LeaderEpoch, Current.PartitionEpoch, Current.Isr, LeaderRecoveryState: 0);
    }

    /// <summary>The new leader appends records of its own, and the other broker of the model copies its log.</summary>
    private void WriteAsModelLeader(int leader)
    {
        var log = Logs[leader];
        for (var count = Chance.Between(0, 2); count > 0; count--)
            log.Add(new ModelRecord(log.Count, Epoch + 1, NextValue()));
        Logs[Logs.Keys.Single(broker => broker != leader)] = [.. log];
    }

    private void Decide(int[] replicas, int[] isr, int leader, int epoch)
    {
        Trace.Add(
            $"broker {leader} leads {replicas.Length} replicas in epoch {epoch}, with the ISR {string.Join(',', isr)}"
        );
        Current = Register(replicas, isr, leader, epoch, Current.PartitionEpoch + 1);
        CheckIsrMembers();
        Decided?.Invoke(Current);
    }

    private void CheckIsrMembers()
    {
        foreach (var broker in Current.Isr.Except([Self]))
            CheckHasCommittedRecords(broker, Logs[broker]);
    }
}
