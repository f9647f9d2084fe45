using Ottla.Balancing.Model;

namespace Ottla.Balancing.Execution;

/// <summary>
/// Hands out the moves (partition reassignments) of a rebalance plan in batches. The caller starts the next batch when
/// the previous batch is complete.
/// </summary>
/// <remarks>
/// Starting a whole plan at once would keep every moving replica on disk twice until the end, and an interruption would
/// find nothing complete.
/// </remarks>
public sealed class MoveQueue(IEnumerable<PartitionMove> moves)
{
    /// <summary>Keeps a topic's list of throttled replicas well below the length limit for a config value.</summary>
    public const int BatchMax = 200;

    /// <summary>
    /// The maximum number of replicas that one broker copies at a time. The copies share the broker's throttle, so more
    /// of them would only make each take longer.
    /// </summary>
    public const int CopiesPerBrokerMax = 20;

    private List<PartitionMove> _pending = [.. moves];

    public int Count => _pending.Count;

    /// <param name="isReady">Moves for which it returns false stay in the queue.</param>
    public List<PartitionMove> TakeBatch(Func<PartitionMove, bool> isReady)
    {
        List<PartitionMove> batch = [];
        List<PartitionMove> rest = [];
        var copies = new Dictionary<int, int>();
        foreach (var move in _pending)
        {
            var exceedsLimit =
                batch.Count == BatchMax
                || move.Receivers.Any(broker => copies.GetValueOrDefault(broker) == CopiesPerBrokerMax);
            if (exceedsLimit || !isReady(move))
            {
                rest.Add(move);
                continue;
            }

            batch.Add(move);
            foreach (var broker in move.Receivers)
                copies[broker] = copies.GetValueOrDefault(broker) + 1;
        }

        _pending = rest;
        return batch;
    }
}
