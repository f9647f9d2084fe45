using Ottla.Broker.ReplicaComparison;
using Ottla.Broker.Replication;
using Ottla.Broker.Tests.Replication;

namespace Ottla.Broker.Tests.Repairing;

/// <summary>Follows the hand-overs after one election, with every combination of cut links.</summary>
/// <remarks>
/// A link is cut in one direction, and for the whole election. The links of a replica are chosen when it first
/// compares, so those that decide nothing are not multiplied.
/// </remarks>
internal sealed class HandoverSearch(ElectionState state)
{
    /// <summary>Each replica may try both others, and get the partition back.</summary>
    private const int ComparisonsMax = 9;

    private static readonly int[] _brokers = [1, 2, 3];

    /// <summary>For each broker, the sets of peers that it may reach.</summary>
    private static readonly int[][][] _reachable =
    [
        [
            [2, 3],
            [2],
            [3],
            [],
        ],
        [
            [1, 3],
            [1],
            [3],
            [],
        ],
        [
            [1, 2],
            [1],
            [2],
            [],
        ],
    ];

    private readonly LogSummary[] _summaries = Array.ConvertAll(state.Logs, log => log.Summarize());
    private readonly List<Step> _steps = [];

    /// <summary>Returns the first violation, or null.</summary>
    public string? Run()
    {
        var violation = state.AreOtherMembersInElr
            ? Elect(1, isr: [1], elr: state.Members[1..])
            : Elect(1, state.Members, elr: []);
        return violation is null ? null : $"{violation}: {string.Join("; ", _steps)}. {state}";
    }

    private string? Elect(int leader, int[] isr, int[] elr)
    {
        if (_steps.Count == ComparisonsMax)
            return "The hand-overs do not end";

        var earlier = _steps.Find(step => step.Leader == leader);
        foreach (var reached in earlier is null ? _reachable[leader - 1] : [earlier.Reached])
        {
            _steps.Add(new(leader, reached));
            if (Decide(Compare(leader, reached, isr, elr)) is { } violation)
                return violation;
            _steps.RemoveAt(_steps.Count - 1);
        }

        return null;
    }

    private ComparedLogs Compare(int leader, int[] reached, int[] isr, int[] elr)
    {
        var local = _summaries[leader - 1];
        var peers = Array.ConvertAll(reached, broker => new PeerLog(
            broker,
            _summaries[broker - 1],
            local.CommonEndWith(_summaries[broker - 1])
        ));
        var recovery = (sbyte)(state.ElectedAs is ElectedAs.LastLeader or ElectedAs.UncleanChoice ? 1 : 0);
        var registration = ReplicaFixture.Registration(
            _brokers,
            isr,
            leader,
            epoch: _steps.Count,
            recovery: recovery,
            elr: elr
        );
        var chain = new HandoverChain(startedMs: 0);
        for (var epoch = 1; epoch < _steps.Count; epoch++)
        {
            if (_steps[epoch - 1].Leader == leader)
                chain.RecordHandover(_steps[epoch].Leader, new(epoch));
        }

        return new(
            registration,
            local,
            peers,
            Array.FindAll(_brokers, broker => broker != leader && !reached.Contains(broker))
        )
        {
            IsLossAccepted = state.ElectedAs == ElectedAs.UncleanChoice,
            IsUnverifiedAfterCrash = state.ElectedAs != ElectedAs.IntactMember,
            TriedSuccessors = chain.SuccessorsBefore(registration.LeaderEpoch),
        };
    }

    /// <summary>Acts on a comparison as the broker and the controller do. After a tie, it follows both choices.</summary>
    private string? Decide(ComparedLogs logs)
    {
        var best = BestOf(logs);
        var reversed = logs.Peers is [var first, var second] ? BestOf(logs with { Peers = [second, first] }) : best;
        if (best?.Summary.End != reversed?.Summary.End || best?.Summary.KnownEpoch != reversed?.Summary.KnownEpoch)
            return "The order of the peers decides more than a tie";
        if (best is null)
            return CheckLeader(logs) is { } violation && logs.Awaited.Count == 0 ? violation : null;
        if (logs.Awaited.Count > 0)
            return null;
        return HandOver(logs, best) ?? (reversed == best ? null : HandOver(logs, reversed!));
    }

    private static PeerLog? BestOf(ComparedLogs logs) => logs.Successors is [var best, ..] ? best : null;

    private string? HandOver(ComparedLogs logs, PeerLog successor)
    {
        var before = logs.Registration;
        var staying = before.Isr.Where(broker => broker != before.Leader || !logs.MayLackCommittedRecordsOf(successor));
        int[] elr = [.. before.EligibleLeaderReplicas.Where(broker => broker != successor.Broker)];
        return Elect(successor.Broker, [.. staying.Union([successor.Broker])], elr);
    }

    private string? CheckLeader(ComparedLogs logs)
    {
        var leader = state.Logs[logs.Registration.Leader - 1];
        if (logs.DeletedBelow.Value > state.Logs.Max(log => log.HasOwnRetention ? 0 : log.Start))
            return "A start is adopted that no leader has published";

        foreach (var broker in _brokers.Where(HasAlwaysResponded))
        {
            var log = state.Logs[broker - 1];
            var firstLost = Math.Max(log.Start, leader.CommonEndWith(log));
            if (firstLost < log.HighWatermark && !MayHaveBeenGivenUp(log, firstLost))
                return $"A committed batch of broker {broker} is lost";
        }

        return null;
    }

    private bool HasAlwaysResponded(int broker) =>
        _steps.TrueForAll(step => step.Leader == broker || step.Reached.Contains(broker));

    /// <summary>
    /// Only an earlier unclean election explains a committed batch in whose place another one was committed, or is in
    /// the log of a member.
    /// </summary>
    private bool MayHaveBeenGivenUp(ModelLog log, int offset) =>
        _brokers.Any(broker =>
        {
            var other = state.Logs[broker - 1];
            var isMember =
                state.ElectedAs != ElectedAs.UncleanChoice && state.Members.Contains(broker) && other.FormerEnd == 0;
            var fork = log.CommonEndWith(other);
            return fork <= offset && fork < (isMember ? other.Epochs.Length : other.HighWatermark);
        });

    private sealed record Step(int Leader, int[] Reached)
    {
        public override string ToString() => $"{Leader} reaches [{string.Join(',', Reached)}]";
    }
}
