using Ottla.Log.Compaction;
using Ottla.Log.Reading;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Wire;

namespace Ottla.Log.Scrubbing;

internal enum ComparedRecordKind
{
    /// <summary>A record that a later one with the same key replaces.</summary>
    Value,
    Tombstone,

    /// <summary>A record or a whole batch that nothing replaces, so that compaction has not removed it.</summary>
    Irreplaceable,

    /// <summary>An aborted batch, or a record that compaction drops because it has no key.</summary>
    Dispensable,

    /// <summary>The commit or abort marker of a transaction.</summary>
    Marker,
}

/// <summary>What a <see cref="CopyComparison"/> needs to know about a record.</summary>
/// <param name="Key">The hash of the key of a value or tombstone.</param>
internal readonly record struct ComparedRecord(long Offset, ComparedRecordKind Kind, UInt128 Key = default)
{
    /// <summary>The producer ID if the record belongs to a transaction.</summary>
    public long? TransactionalProducer { get; init; }

    /// <summary>Whether damage has left the outcome of the record's transaction unknown.</summary>
    public bool MayBeAborted { get; init; }
}

/// <summary>
/// Lists the intact records of a log's segments, or of staged segments that are to replace them. It skips damage, and
/// takes the aborted transactions from the log's indexes. One thread at a time may use it.
/// </summary>
internal sealed class ComparedRecordReader(LogState log, KeyHash hash)
{
    private const int BufferBytes = 1 << 20;

    /// <summary>Returns the records in offset order. The enumerator holds a file until it is disposed.</summary>
    public IEnumerable<ComparedRecord> Read(IEnumerable<Segment> segments) => segments.SelectMany(Read);

    private IEnumerable<ComparedRecord> Read(Segment segment)
    {
        var end = segment.End;
        if (end.Bytes == 0)
            yield break;

        var abortsByProducer = AbortedLookup
            .Find(log, segment.BaseOffset, end.NextOffset)
            .GroupBy(abort => abort.ProducerId.Value)
            .ToDictionary(aborts => aborts.Key, aborts => new Queue<AbortedTransaction>(aborts));
        using var file = new ReadErrorMaskingFile(log, segment, fromDisk: false);
        using var scan = new VerifyingScanner(file, segment.BaseOffset, end, BufferBytes);
        while (scan.NextSkippingDamage())
        {
            var header = scan.Batch.Header;
            var isMarkedAsDamaged = segment.DamagedRanges.Any(range =>
                range.From <= header.LastOffset.Value && header.BaseOffset.Value < range.To
            );
            if (isMarkedAsDamaged)
                continue;

            var isAborted = header.IsTransactional && IsAborted(header, abortsByProducer);
            foreach (var record in ReadBatch(header, scan.Batch.Bytes, isAborted))
                yield return WithTransaction(record, header);
        }
    }

    private static bool IsAborted(in BatchHeader header, Dictionary<long, Queue<AbortedTransaction>> abortsByProducer)
    {
        if (!abortsByProducer.TryGetValue(header.ProducerId.Value, out var aborts))
            return false;
        while (aborts.TryPeek(out var earliest) && earliest.LastOffset < header.BaseOffset)
            aborts.Dequeue();
        return aborts.TryPeek(out var next) && next.FirstOffset <= header.LastOffset;
    }

    private ComparedRecord WithTransaction(ComparedRecord record, in BatchHeader header)
    {
        if (!header.IsTransactional)
            return record;
        var unindexed = log.Integrity.UnindexedAbortRange;
        return record with
        {
            TransactionalProducer = header.ProducerId.Value,
            MayBeAborted = unindexed?.From <= record.Offset && record.Offset < unindexed.To,
        };
    }

    private List<ComparedRecord> ReadBatch(in BatchHeader header, ReadOnlySpan<byte> batch, bool isAborted)
    {
        var lastOffset = header.LastOffset.Value;
        if (header is { Magic: BatchHeader.MagicLatest, RecordCount: 0 })
            return [];
        if (header.IsControl)
            return [new(lastOffset, ComparedRecordKind.Marker)];
        if (isAborted)
            return [new(lastOffset, ComparedRecordKind.Dispensable)];
        if (!log.Integrity.MayHaveOffsetGaps)
            return [new(lastOffset, ComparedRecordKind.Irreplaceable)];
        try
        {
            return ReadKeys(batch);
        }
        catch (MalformedMessageException)
        {
            // Compaction cannot read this batch either, so every complete replica has it unchanged.
            return [new(lastOffset, ComparedRecordKind.Irreplaceable)];
        }
    }

    private List<ComparedRecord> ReadKeys(ReadOnlySpan<byte> batch)
    {
        List<ComparedRecord> found = [];
        using var records = BatchRecords.Open(batch, log.Settings.DecompressedBytesMax);
        foreach (var record in records)
        {
            UInt128? key = record.Key.IsNull ? null : hash.Of(record.Key.Span);
            found.Add(Classify(record.Offset.Value, key, isTombstone: record.Value.IsNull));
        }

        return found;
    }

    private ComparedRecord Classify(long offset, UInt128? key, bool isTombstone)
    {
        if (key is { } keyHash)
            return new(offset, isTombstone ? ComparedRecordKind.Tombstone : ComparedRecordKind.Value, keyHash);
        return new(offset, log.Settings.Compact ? ComparedRecordKind.Dispensable : ComparedRecordKind.Irreplaceable);
    }
}
