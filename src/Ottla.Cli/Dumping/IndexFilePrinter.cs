using System.Buffers.Binary;
using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Log.Producers;
using Ottla.Protocol.Batches;
using Ottla.Runtime.Files;

namespace Ottla.Cli.Dumping;

/// <summary>
/// Prints the files beside a segment: offset index, time index, transaction index, producer snapshot.
/// </summary>
/// <param name="sanityCheck">Whether to check only that an index's size is a whole number of entries.</param>
/// <param name="verifyOnly">Whether to verify an index's entries without printing them.</param>
internal sealed class IndexFilePrinter(CliContext context, bool sanityCheck, bool verifyOnly)
{
    /// <summary>An entry is an int32 offset, relative to the base offset, and an int32 position in the log.</summary>
    private const int OffsetEntryBytes = 8;

    /// <summary>An entry is an int64 timestamp and an int32 offset, relative to the base offset.</summary>
    private const int TimeEntryBytes = 12;

    /// <summary>An entry describes an aborted transaction with an int16 version and four int64 fields.</summary>
    private const int TransactionEntryBytes = 34;

    private readonly TextWriter _out = context.Out;

    /// <exception cref="ToolException">The file is missing or unreadable.</exception>
    public static IStorageFile Open(CliContext context, string path)
    {
        try
        {
            return context.Files.Open(path, OpenFor.Reading);
        }
        catch (IOException unreadable)
        {
            throw new ToolException(
                $"Cannot open {path}: {unreadable.Message}. Files that remain in the list were not printed."
            );
        }
    }

    public void PrintOffsetIndex(string path)
    {
        if (!TryOpenForReadingEntries(path, OffsetEntryBytes, out var file))
            return;
        using (file)
        {
            var baseOffset = BaseOffsetFromName(path);
            using var log = Open(context, Path.ChangeExtension(path, ".log"));
            var mismatches = new List<(long Index, long Log)>();
            Span<byte> entry = stackalloc byte[OffsetEntryBytes];
            for (var i = 0; i < file.Length / OffsetEntryBytes; i++)
            {
                file.ReadFully((long)i * OffsetEntryBytes, entry);
                var offset = baseOffset + BinaryPrimitives.ReadInt32BigEndian(entry);
                var position = BinaryPrimitives.ReadInt32BigEndian(entry[4..]);
                if (offset == baseOffset && i > 0)
                    break; // The rest is unused, preallocated space.
                // An index entry must point to the batch that ends with its offset. -1 is reported if there is no
                // batch.
                var last = LastOffsetOfBatchAt(log, position);
                if (last != offset)
                    mismatches.Add((offset, last ?? -1));
                if (!verifyOnly)
                    _out.WriteLine($"offset: {offset} position: {position}");
            }

            if (mismatches.Count > 0)
                context.Error.WriteLine($"Mismatches in :{path}");
            foreach (var (index, found) in mismatches)
                context.Error.WriteLine($"  Index offset: {index}, log offset: {found}");
        }
    }

    public void PrintTimeIndex(string path)
    {
        if (!TryOpenForReadingEntries(path, TimeEntryBytes, out var file))
            return;
        using (file)
        {
            var baseOffset = BaseOffsetFromName(path);
            var previousTimestamp = long.MinValue;
            Span<byte> entry = stackalloc byte[TimeEntryBytes];
            for (var i = 0; i < file.Length / TimeEntryBytes; i++)
            {
                file.ReadFully((long)i * TimeEntryBytes, entry);
                var timestamp = BinaryPrimitives.ReadInt64BigEndian(entry);
                var offset = baseOffset + BinaryPrimitives.ReadInt32BigEndian(entry[8..]);
                // The rest is unused, preallocated space.
                if (offset == baseOffset && i > 0)
                    break;
                if (timestamp < previousTimestamp)
                    context.Error.WriteLine(
                        $"Found out of order timestamp in :{path}\n  Index timestamp: {timestamp}, Previously indexed timestamp: {previousTimestamp}"
                    );
                previousTimestamp = timestamp;
                if (!verifyOnly)
                    _out.WriteLine($"timestamp: {timestamp} offset: {offset}");
            }
        }
    }

    public void PrintTransactionIndex(string path)
    {
        using var file = Open(context, path);
        Span<byte> entry = stackalloc byte[TransactionEntryBytes];
        for (long at = 0; file.ReadFully(at, entry) == TransactionEntryBytes; at += TransactionEntryBytes)
        {
            var version = BinaryPrimitives.ReadInt16BigEndian(entry);
            var producerId = BinaryPrimitives.ReadInt64BigEndian(entry[2..]);
            var firstOffset = BinaryPrimitives.ReadInt64BigEndian(entry[10..]);
            var lastOffset = BinaryPrimitives.ReadInt64BigEndian(entry[18..]);
            var lastStableOffset = BinaryPrimitives.ReadInt64BigEndian(entry[26..]);

            _out.Write($"version: {version} producerId: {producerId} ");
            _out.Write($"firstOffset: {firstOffset} lastOffset: {lastOffset} ");
            _out.WriteLine($"lastStableOffset: {lastStableOffset}");
        }
    }

    public void PrintProducerSnapshot(string path)
    {
        byte[] bytes;
        try
        {
            bytes = context.Files.ReadAll(path, ProducerSnapshot.FileBytesMax);
        }
        catch (IOException unreadable)
        {
            throw new ToolException($"Cannot read {path}: {unreadable.Message}");
        }

        var producers = ProducerSnapshot.Parse(bytes, out var problem);
        if (producers is null)
        {
            context.Error.WriteLine($"{path} is not a valid producer snapshot: {problem}");
            return;
        }

        foreach (var producer in producers)
        {
            var firstTransactionOffset =
                producer.TransactionFirstOffset >= 0
                    ? $"OptionalLong[{producer.TransactionFirstOffset}]"
                    : "OptionalLong.empty";
            _out.Write(
                $"producerId: {producer.ProducerId} producerEpoch: {producer.Epoch} coordinatorEpoch: {producer.CoordinatorEpoch} "
                    + $"currentTxnFirstOffset: {firstTransactionOffset} "
            );
            _out.Write($"lastTimestamp: {producer.LastTimestamp} ");
            if (producer.LastBatch is { } last)
                _out.Write(
                    $"firstSequence: {last.FirstSequence} lastSequence: {last.LastSequence} lastOffset: {last.LastOffset} offsetDelta: "
                        + $"{last.OffsetDelta} timestamp: {last.Timestamp}"
                );
            _out.WriteLine();
        }
    }

    /// <summary>
    /// Opens an index for printing. Returns false if it is empty or only a sanity check was requested.
    /// </summary>
    private bool TryOpenForReadingEntries(string path, int entryBytes, out IStorageFile file)
    {
        file = Open(context, path);

        if (sanityCheck)
        {
            if (file.Length % entryBytes != 0)
                throw new ToolException(
                    $"{path} is corrupt: its size of {file.Length} bytes is not a multiple of {entryBytes}"
                );
            _out.WriteLine($"{path} passed sanity check.");
        }
        else if (file.Length == 0)
        {
            _out.WriteLine($"{path} is empty.");
        }
        else
        {
            return true;
        }

        file.Dispose();
        return false;
    }

    private static long? LastOffsetOfBatchAt(IStorageFile log, int position)
    {
        Span<byte> header = stackalloc byte[BatchHeader.Size];
        var read = log.ReadFully(position, header);
        return BatchHeader.TryRead(header[..read], out var batch) ? batch.LastOffset.Value : null;
    }

    private static long BaseOffsetFromName(string path) =>
        long.TryParse(
            Path.GetFileNameWithoutExtension(path),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out var baseOffset
        )
            ? baseOffset
            : throw new ToolException($"{path} is not named as an index is: 20 digits, then its ending");
}
