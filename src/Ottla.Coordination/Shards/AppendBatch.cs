using System.Runtime.InteropServices;

namespace Ottla.Broker.Coordination.Shards;

/// <summary>Decisions of one turn of the loop that share one append. Owned by the shard's loop.</summary>
/// <remarks>
/// A key appears in one decision only: the next step on it must see what this one's records changed, and they change nothing before they
/// stand in the log. Only decisions that are of one member alone let those of the key's other members follow, as most do in a rebalance.
/// A decision that does not fit beside the others waits for the next append; one that is too large for any goes alone, so that its refusal
/// is nobody else's, and so does one that belongs to a transaction: a batch has one producer.
/// </remarks>
/// <param name="bytesMax">Bytes of records that decisions may share.</param>
/// <param name="life">In which life of the shard they were decided: see <see cref="ShardHost"/>.</param>
internal sealed class AppendBatch(long bytesMax, int life)
{
    private readonly List<EncodedDecision> _parts = [];
    private readonly List<RawRecord> _records = [];
    // of all parts but the first, which is mostly alone: by key, the members who changed something for themselves; null where more changed
    private Dictionary<string, HashSet<string>?>? _furtherKeys;
    private bool _ofAllKeys;
    private long _bytes;

    public int Life => life;

    public ReadOnlySpan<EncodedDecision> Parts => CollectionsMarshal.AsSpan(_parts);

    public IReadOnlyList<RawRecord> Records => _records;

    /// <summary>The transaction that the records belong to, or that a marker ends; null for others.</summary>
    public TransactionalWrite? Transaction { get; private set; }

    public bool IsEmpty => _parts.Count == 0;

    public bool IsFull => _records.Count >= Limits.RecordsPerAppendMax || _bytes >= bytesMax || _parts.Count >= Limits.StepsPerAppendMax;

    /// <summary>Whether a step has to wait for this batch.</summary>
    public bool Concerns(Subject step)
    {
        if (IsEmpty) return false;
        if (step.Key is null || _ofAllKeys) return true;
        var first = _parts[0].Changed;
        if (first.Key == step.Key && (step.Member is null || first.Member is null || first.Member == step.Member)) return true;
        return _furtherKeys?.TryGetValue(step.Key, out var members) == true && (step.Member is null || members is null || members.Contains(step.Member));
    }

    /// <summary>Takes the decision in, unless it does not fit beside the others.</summary>
    public bool TryAdd(EncodedDecision part)
    {
        if (!IsEmpty && (Transaction is not null || part.Decision.Transaction is not null)) return false;
        if (!IsEmpty && (IsFull || Concerns(part.Subject) || _bytes + part.Bytes > bytesMax)) return false;
        _parts.Add(part);
        Transaction = part.Decision.Transaction;
        if (part.Changed is not (string key, var member)) _ofAllKeys = true;
        else if (_parts.Count > 1) Note(key, member);
        _bytes += part.Bytes;
        _records.AddRange(CollectionsMarshal.AsSpan(part.Records));
        return true;
    }

    private void Note(string key, string? member)
    {
        ref var members = ref CollectionsMarshal.GetValueRefOrAddDefault(_furtherKeys ??= [], key, out _);
        if (member is null) members = null;
        else (members ??= []).Add(member);
    }
}
