using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <content>A leader finds out that it still is one, without writing anything: it answers its followers' fetches at once, and sees them
/// come again. Followers need not know of it, so Apache Kafka's do as well.</content>
internal sealed partial class Partition
{
    /// <summary>By the numbers of roll calls, which rise as offsets do. Under the brain's lock.</summary>
    private OffsetWaits? _confirmations;

    /// <summary>Roll calls of this leader epoch.</summary>
    public long RollCalls => _inSync?.RollCalls ?? 0;

    /// <summary>Completes once it is sure that no other broker led when this was called, or with NOT_LEADER_OR_FOLLOWER. Waits for whom an
    /// append would wait.</summary>
    public Task<ErrorCode> ConfirmLeadership(LeaderEpoch believed)
    {
        if (_hosted is not { } hosted) return Task.FromResult(ErrorCode.NotLeaderOrFollower);
        Task<ErrorCode> confirmed;
        lock (hosted.Writer)
        {
            if (CheckLeader(believed) is not ErrorCode.None and var refusal) return Task.FromResult(refusal);
            if (_inSync is not { } replicas) return OffsetWaits.Passed;
            if (IsUnderMinIsr) return Task.FromResult(ErrorCode.NotEnoughReplicas);
            lock (replicas)
            {
                confirmed = (_confirmations ??= new()).Add(new(replicas.CallRoll(context.NowMs)));
                LetConfirmedGo(replicas);
            }
        }

        _fetches.Wake(FetchSignal.LogEnd);
        return confirmed;
    }

    /// <inheritdoc cref="InSyncReplicas.AnswerRoll"/>
    public bool AnswerRoll(int broker, bool isFirstRead)
    {
        if (_inSync is not { RollCalls: > 0 } replicas) return false;
        lock (replicas)
        {
            if (_inSync != replicas) return false;
            var isAwaited = replicas.AnswerRoll(broker, isFirstRead, context.NowMs);
            LetConfirmedGo(replicas);
            return isAwaited;
        }
    }

    private void LetConfirmedGo(InSyncReplicas replicas)
    {
        if (_confirmations is { IsEmpty: false } waits) waits.Pass(new(replicas.AnsweredCall(topic.Policy.MinInsyncReplicas)), ErrorCode.None);
    }
}
