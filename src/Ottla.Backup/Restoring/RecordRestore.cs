using Ottla.Backup.Format;
using Ottla.Backup.Storage;
using Ottla.Importing;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Restoring;

/// <summary>Sends the data files to the leaders, from where each partition ends. It reads ahead while a request is in flight.</summary>
internal sealed class RecordRestore(ImportClient import, BackupStore store, TransferObserver observer, CancellationToken cancellation)
{
    private const int PartitionsPerStep = 200;

    /// <summary>This bounds the memory of a restore.</summary>
    private const int Buffers = 3;

    /// <returns>The bytes that this run has sent.</returns>
    public async Task<long> Run(IReadOnlyList<PlannedPartition> partitions)
    {
        var positions = new Dictionary<TopicPartition, ImportPosition>();
        foreach (var some in partitions.Chunk(PartitionsPerStep))
            Update(await import.Positions(some.Select(partition => partition.Target), cancellation));
        var steps = Steps(partitions.SelectMany(partition => Pieces(partition, positions[partition.Target].End))).ToList();
        var total = Math.Max(steps.Sum(BytesOf), 1.0);
        var buffers = Enumerable.Range(0, Buffers).Select(_ => new FileBuffer(store)).ToList();
        var reads = new Queue<Task<List<Memory<byte>>>>(Enumerable.Range(0, Math.Min(Buffers, steps.Count)).Select(Read));
        var sent = 0L;
        await observer(0, 0);
        foreach (var (index, step) in steps.Index())
        {
            var contents = new Queue<Memory<byte>>(await reads.Dequeue());
            var chunks = step.ConvertAll(piece =>
                ChunkOf(piece, piece.File is null ? default : contents.Dequeue(), positions[piece.Partition.Target].End));
            Update(await import.Append(chunks, cancellation));
            if (index + Buffers < steps.Count) reads.Enqueue(Read(index + Buffers));
            sent += BytesOf(step);
            await observer(sent, sent / total);
        }

        return sent;

        Task<List<Memory<byte>>> Read(int step) =>
            buffers[step % Buffers].Read([.. steps[step].Select(piece => piece.File).OfType<StoredFile>()], cancellation);

        void Update(Dictionary<TopicPartition, ImportPosition> reached)
        {
            foreach (var (partition, position) in reached) positions[partition] = position;
        }
    }

    private static long BytesOf(List<Piece> step) => step.Sum(piece => (long)piece.Bytes);

    private static IEnumerable<Piece> Pieces(PlannedPartition partition, Offset position)
    {
        var files = partition.Files.Where(file => Math.Min(file.File.End, partition.End) > position.Value).ToList();
        if (files.Count == 0) return [new(partition, null, Number: 0, IsLast: true)];
        return files.Select((file, number) => new Piece(partition, file, number, IsLast: number == files.Count - 1));
    }

    /// <summary>A step has one file of several partitions, so that the small files of frequent backups share requests.</summary>
    private static IEnumerable<List<Piece>> Steps(IEnumerable<Piece> pieces)
    {
        foreach (var round in pieces.GroupBy(piece => piece.Number).OrderBy(round => round.Key))
        {
            var step = new List<Piece>();
            foreach (var piece in round)
            {
                if (step.Count == PartitionsPerStep || (step.Count > 0 && BytesOf(step) + piece.Bytes > FileBuffer.StepBytes))
                {
                    yield return step;
                    step = [];
                }

                step.Add(piece);
            }

            yield return step;
        }
    }

    private static ImportChunk ChunkOf(Piece piece, ReadOnlyMemory<byte> content, Offset position)
    {
        var end = new Offset(piece.Partition.End);
        return new(piece.Partition.Target, position, BatchEdits.Before(BatchEdits.Upgrade(content), end))
        {
            Start = new(piece.Partition.Saved.Start),
            End = piece.IsLast ? end : Offset.Zero,
        };
    }

    /// <param name="File">Null if only the partition's start and end offsets are left to set.</param>
    private sealed record Piece(PlannedPartition Partition, StoredFile? File, int Number, bool IsLast)
    {
        public int Bytes => File?.File.Bytes ?? 0;
    }
}
