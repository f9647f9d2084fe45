using Ottla.Backup.Format;
using Ottla.Backup.Saving;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Tests;

/// <summary>Copies a model of a compacted log that is written and cleaned between any two fetches.</summary>
public sealed class CompactionModelTests
{
    private const int TombstoneLifeMs = 100;

    private static readonly SavedTopic Topic = Batches.Topic(
        new() { ["cleanup.policy"] = "compact", ["delete.retention.ms"] = $"{TombstoneLifeMs}" }
    );

    [Fact]
    public void Every_finished_backup_has_the_values_that_the_source_had_at_its_end_offset()
    {
        var finished = 0;
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var log = new ModelLog(random);
            var stored = new Dictionary<DataFile, List<long>>();
            SavedPartition? saved = null;
            for (var run = 0; run < 10; run++)
            {
                for (var changes = random.Next(8); changes > 0; changes--)
                    log.Change();
                var copy = new PartitionCopy(Topic, 0, new(0, log.End, log.NowMs), random, []);
                if (saved is not null)
                    copy.ContinueFrom(Topic with { Partitions = [saved] }, log.NowMs);
                if (!TryCopy(copy, log, stored, random))
                    continue;
                saved = copy.Snapshot();
                if (!copy.IsDone)
                    continue;
                finished++;
                var expected = log.Values(Enumerable.Range(0, (int)saved.End).Select(offset => (long)offset));
                Assert.Equal(
                    (seed, run, expected),
                    (seed, run, log.Values(saved.Files.SelectMany(file => stored[file])))
                );
            }
        }

        Assert.InRange(finished, 1_500, 3_000);
    }

    /// <summary>Copies until done or until a random simulated kill. Returns false if the copy fails.</summary>
    private static bool TryCopy(
        PartitionCopy copy,
        ModelLog log,
        Dictionary<DataFile, List<long>> stored,
        Random random
    )
    {
        try
        {
            while (!copy.IsDone && random.Next(30) > 0)
            {
                if (random.Next(2) == 0)
                    log.Change();
                var response = log.Fetch(copy.FetchOffset(LeaderEpoch.None));
                if (copy.OnBatchesFetched(response, LeaderEpoch.None, log.End, log.NowMs) is { } file)
                {
                    var offsets = stored[file.Name.File] = [];
                    for (var reader = new BatchReader(file.Bytes.Span); reader.Next(); )
                        offsets.Add(reader.Header.BaseOffset.Value);
                }

                copy.FinishIfComplete(log.NowMs);
            }

            return true;
        }
        catch (BackupException)
        {
            return false;
        }
    }

    private sealed record Entry(long Offset, byte Key, bool IsTombstone)
    {
        public long? ExpiresAtMs { get; set; }
    }

    private sealed class ModelLog(Random random)
    {
        private readonly List<Entry> _history = [];
        private List<Entry> _log = [];

        public long NowMs { get; private set; }

        public long End => _history.Count;

        public void Change()
        {
            NowMs += random.Next(4) == 0 ? TombstoneLifeMs : 1;
            for (var count = random.Next(3); count > 0; count--)
            {
                _history.Add(new(End, (byte)random.Next(8), IsTombstone: random.Next(3) == 0));
                _log.Add(_history[^1]);
            }

            // The last record is in the active segment.
            if (_log.Count == 0 || random.Next(2) == 0)
                return;
            var cleaned = _log.SkipLast(1).Reverse().DistinctBy(entry => entry.Key).Reverse().ToList();
            cleaned.RemoveAll(entry => entry.ExpiresAtMs <= NowMs);
            foreach (var tombstone in cleaned.Where(entry => entry.IsTombstone))
                tombstone.ExpiresAtMs ??= NowMs + TombstoneLifeMs;
            _log = [.. cleaned, _log[^1]];
        }

        public byte[] Fetch(long offset) =>
            [
                .. _log.Where(entry => entry.Offset >= offset)
                    .Take(random.Next(1, 5))
                    .SelectMany(entry => Batches.Of(entry.Offset, entry.IsTombstone ? null : "value", entry.Key)),
            ];

        /// <summary>The offsets of the values that a consumer keeps after it has read these offsets.</summary>
        public string Values(IEnumerable<long> offsets) =>
            string.Join(
                ' ',
                offsets
                    .Reverse()
                    .Select(offset => _history[(int)offset])
                    .DistinctBy(entry => entry.Key)
                    .Where(entry => !entry.IsTombstone)
                    .Select(entry => entry.Offset)
            );
    }
}
