using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// The offsets that the application has committed beyond its finished records. A commit of the positions leaves such a
/// partition out until its position has caught up, because it would undo the application's commit. Thread-safe.
/// </summary>
internal sealed class CommitsAhead
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TopicPartition, PartitionCommits> _partitions = [];
    private long _commitCount;

    /// <summary>Records a commit that has been queued. The caller must end it.</summary>
    /// <param name="positions">An offset counts as ahead if its partition's position is still unknown.</param>
    public PendingCommit Begin(Dictionary<TopicPartition, Offset> offsets, Dictionary<TopicPartition, Offset> positions)
    {
        lock (_lock)
        {
            var commit = new PendingCommit(_lock, number: ++_commitCount);
            foreach (var (partition, offset) in offsets)
            {
                if (!_partitions.TryGetValue(partition, out var commits))
                    _partitions[partition] = commits = new PartitionCommits();
                var isAhead = offset > positions.GetValueOrDefault(partition, Offset.None);
                commits.Latest = isAhead ? offset : Offset.None;
                commits.PendingCount++;
                commit.Parts.Add((commits, commits.Latest));
            }

            return commit;
        }
    }

    /// <summary>Forgets partitions that were moved by a seek or given up.</summary>
    public void Remove(IEnumerable<TopicPartition> partitions)
    {
        lock (_lock)
        {
            foreach (var partition in partitions)
                _partitions.Remove(partition);
        }
    }

    /// <summary>Removes the positions that are still behind the application's commit.</summary>
    public void ExcludeFrom(Dictionary<TopicPartition, Offset> positions)
    {
        lock (_lock)
        {
            foreach (var (partition, commits) in _partitions)
            {
                if (!positions.TryGetValue(partition, out var position))
                    continue;
                if (position < commits.Protected)
                    positions.Remove(partition);
                else if (commits.PendingCount == 0)
                    _partitions.Remove(partition);
            }
        }
    }

    internal sealed class PendingCommit(Lock gate, long number)
    {
        public List<(PartitionCommits Commits, Offset Offset)> Parts { get; } = [];

        public void End(bool hasSucceeded)
        {
            lock (gate)
            {
                foreach (var (commits, offset) in Parts)
                {
                    Invariant.That(commits.PendingCount > 0);
                    commits.PendingCount--;
                    // Commits that have shared a request can end in any order.
                    if (hasSucceeded && number > commits.ConfirmedNumber)
                        (commits.Confirmed, commits.ConfirmedNumber) = (offset, number);
                }
            }
        }
    }

    /// <summary>An offset that was not ahead is stored as <see cref="Offset.None"/>.</summary>
    internal sealed class PartitionCommits
    {
        public Offset Latest { get; set; } = Offset.None;

        public Offset Confirmed { get; set; } = Offset.None;

        public long ConfirmedNumber { get; set; }

        public int PendingCount { get; set; }

        /// <summary>A pending commit may succeed or fail, so both outcomes are protected.</summary>
        public Offset Protected => PendingCount > 0 ? Offset.Max(Latest, Confirmed) : Confirmed;
    }
}
