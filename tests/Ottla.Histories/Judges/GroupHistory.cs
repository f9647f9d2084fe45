namespace Ottla.Histories.Judges;

/// <summary>What the members of one group read and committed, judged as it happens.</summary>
/// <remarks>
/// A member reads each partition in order. Where it begins anew it begins at the committed offset: nothing below may be unread by all of them, and nothing that was
/// committed before may come again. So records come at least once, twice only after a rebalance, and committed offsets never go back.
/// </remarks>
internal sealed class GroupHistory(string id)
{
    private readonly Dictionary<int, Partition> _partitions = [];

    public string Id => id;

    /// <summary>Records that members were given, with those that came twice.</summary>
    public long Read { get; private set; }

    public long Commits { get; private set; }

    /// <summary>The offset that the coordinator has, as its last answer to a commit says.</summary>
    public long Committed(int partition) => Of(partition).Committed;

    /// <summary>The same of all partitions.</summary>
    public IEnumerable<(int Partition, long Offset)> AllCommitted => _partitions.Select(partition => (partition.Key, partition.Value.Committed));

    /// <summary>A member was given a record; what is wrong with that, or null.</summary>
    /// <param name="member">Who reads.</param>
    /// <param name="number">Of the partition.</param>
    /// <param name="offset">Of the record.</param>
    /// <param name="before">What was committed when it began to wait for a record: it may have been put out since, and not know.</param>
    public string? Take(string member, int number, long offset, long before)
    {
        Read++;
        var partition = Of(number);
        var isNext = partition.Next.TryGetValue(member, out var next) && next == offset;
        partition.Next[member] = offset + 1;
        if (!isNext)
        {
            if (offset > partition.Whole) return $"group {id}: {member} begins partition {number} at offset {offset}, and nobody has read offset {partition.Whole}";
            if (offset < before) return $"group {id}: {member} begins partition {number} at offset {offset}, and {before} was committed before";
        }

        partition.Add(offset);
        return null;
    }

    /// <summary>A commit was answered with success; what is wrong with that, or null.</summary>
    /// <param name="member">Who committed.</param>
    /// <param name="number">Of the partition.</param>
    /// <param name="offset">What.</param>
    /// <param name="before">What was committed when it asked: its answer may be late, and another member further by now.</param>
    public string? Commit(string member, int number, long offset, long before)
    {
        Commits++;
        var partition = Of(number);
        if (offset < before) return $"group {id}: {member} commits {offset} of partition {number}, where {before} was committed before";
        partition.Committed = Math.Max(partition.Committed, offset);
        return null;
    }

    private Partition Of(int number) => _partitions.TryGetValue(number, out var partition) ? partition : _partitions[number] = new();

    private sealed class Partition
    {
        private readonly HashSet<long> _ahead = [];

        /// <summary>All below was read by somebody.</summary>
        public long Whole { get; private set; }

        public long Committed { get; set; }

        public Dictionary<string, long> Next { get; } = [];

        public void Add(long offset)
        {
            if (offset >= Whole) _ahead.Add(offset);
            while (_ahead.Remove(Whole)) Whole++;
        }
    }
}
