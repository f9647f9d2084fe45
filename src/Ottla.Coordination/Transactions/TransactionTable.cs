using Ottla.Broker.Coordination.Shards;

namespace Ottla.Broker.Coordination.Transactions;

/// <summary>The transactional ids of one shard. Owned by the shard's loop; changes by <see cref="Replay"/> alone.</summary>
internal sealed class TransactionTable
{
    private readonly Dictionary<string, Transaction> _all = [];

    public IReadOnlyDictionary<string, Transaction> All => _all;

    public Transaction? Find(string id) => _all.GetValueOrDefault(id);

    public void Replay(CoordinatorRecord record)
    {
        var id = (string)record.Key;
        if (record.Value is Transaction { Status: not TransactionStatus.Dead } transaction) _all[id] = transaction;
        else _all.Remove(id);
    }
}
