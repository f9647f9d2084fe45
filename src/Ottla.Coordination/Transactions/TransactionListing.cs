using Ottla.Broker.Coordination.Consumer.Patterns;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Transactions;

/// <summary>ListTransactions and DescribeTransactions over the ids of one shard. Owned by the shard's loop.</summary>
/// <remarks>One that has ended keeps its start until the next begins, and counts as running since then; an id without any runs for ever. So
/// Apache Kafka has it.</remarks>
internal sealed class TransactionListing(TransactionTable table)
{
    /// <summary>Those that all filters let through; an empty one lets all through.</summary>
    /// <param name="request">The filters.</param>
    /// <param name="pattern">Of ids; null lets all through.</param>
    /// <param name="nowMs">For how long they run already.</param>
    public List<ListTransactionsResponse.TransactionStateData> List(ListTransactionsRequest request, TopicPattern? pattern, long nowMs)
    {
        var states = request.StateFilters.ToHashSet(StringComparer.Ordinal);
        var producers = request.ProducerIdFilters.ToHashSet();
        List<ListTransactionsResponse.TransactionStateData> listed = [];
        foreach (var known in table.All.Values)
        {
            var state = known.Status.ToString();
            if (states.Count > 0 && !states.Contains(state)) continue;
            if (producers.Count > 0 && !producers.Contains(known.Producer.Value)) continue;
            if (request.DurationFilter >= 0 && nowMs - known.StartMs <= request.DurationFilter) continue;
            if (pattern is not null && !pattern.Matches(known.Id)) continue;
            listed.Add(new() { TransactionalId = known.Id, ProducerId = known.Producer.Value, TransactionState = state });
        }

        return listed;
    }

    public DescribeTransactionsResponse.TransactionStateData Describe(string id) => table.Find(id) is not { } known
        ? new() { TransactionalId = id, ErrorCode = ErrorCode.TransactionalIdNotFound, ProducerId = -1, ProducerEpoch = -1, TransactionStartTimeMs = -1 }
        : new()
        {
            TransactionalId = id,
            TransactionState = known.Status.ToString(),
            TransactionTimeoutMs = known.TimeoutMs,
            TransactionStartTimeMs = known.StartMs,
            ProducerId = known.Producer.Value,
            ProducerEpoch = known.Epoch,
            Topics = [.. known.Partitions.Topics.Select(static topic => new DescribeTransactionsResponse.TopicData { Topic = topic.Topic, Partitions = [.. topic.Partitions] })],
        };
}
