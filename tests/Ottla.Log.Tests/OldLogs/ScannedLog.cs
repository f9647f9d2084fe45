using System.Globalization;
using Ottla.Protocol.Batches;
using Ottla.Runtime.Files;

namespace Ottla.Log.Tests.OldLogs;

/// <summary>What old logs have and young ones lack.</summary>
internal enum LogTrait
{
    GapAtSegmentStart,
    GapInsideSegment,
    GapAtSegmentEnd,
    EmptySegment,
    EmptyBatch,
    AbortedTransaction,
    OffsetBeyond32Bits,
}

/// <param name="Segment">The base offset of its segment.</param>
internal sealed record StoredBatch(long Segment, BatchHeader Header, byte[] Bytes)
{
    public long BaseOffset => Header.BaseOffset.Value;

    public long NextOffset => Header.NextOffset.Value;

    public bool IsAborted { get; set; }

    public List<(long Offset, long Timestamp)> ReadRecords()
    {
        List<(long, long)> found = [];
        using var records = BatchRecords.Open(Bytes);
        foreach (var record in records)
            found.Add((record.Offset.Value, record.Timestamp));
        return found;
    }
}

/// <summary>
/// The batches in the `.log` files of a directory. It uses no index, no cache and no code of the log.
/// </summary>
internal sealed class ScannedLog
{
    private readonly List<long> _segments = [];

    public ScannedLog(IFileSystem disk, string directory)
    {
        var names = disk.List(directory).Select(file => file.Name).Where(name => Path.GetExtension(name) == ".log");
        foreach (var name in names.Order(StringComparer.Ordinal))
        {
            _segments.Add(long.Parse(Path.GetFileNameWithoutExtension(name), CultureInfo.InvariantCulture));
            var reader = new BatchReader(disk.ReadAll($"{directory}/{name}", int.MaxValue), checkCrc: true);
            while (reader.Next())
                Batches.Add(new StoredBatch(_segments[^1], reader.Header, reader.Current.ToArray()));
            Assert.Equal(BatchesEnd.Whole, reader.End);
        }

        MarkAbortedBatches();
    }

    public List<StoredBatch> Batches { get; } = [];

    public long? FirstOffsetAtOrAfter(long timestampMs, long logStartOffset) =>
        Batches
            .SelectMany(batch => batch.ReadRecords())
            .Where(record => record.Offset >= logStartOffset && record.Timestamp >= timestampMs)
            .Select(record => (long?)record.Offset)
            .FirstOrDefault();

    public IEnumerable<LogTrait> Traits()
    {
        foreach (var (baseOffset, nextBaseOffset) in _segments.Zip(_segments.Skip(1)))
        {
            var batches = Batches.FindAll(batch => batch.Segment == baseOffset);
            if (batches.Count == 0)
                yield return LogTrait.EmptySegment;
            if (batches.Count > 0 && batches[0].BaseOffset > baseOffset)
                yield return LogTrait.GapAtSegmentStart;
            if (batches.Zip(batches.Skip(1)).Any(pair => pair.First.NextOffset < pair.Second.BaseOffset))
                yield return LogTrait.GapInsideSegment;
            if (batches.Count > 0 && batches[^1].NextOffset < nextBaseOffset)
                yield return LogTrait.GapAtSegmentEnd;
        }

        if (Batches.Exists(batch => batch.Header.RecordCount == 0))
            yield return LogTrait.EmptyBatch;
        if (Batches.Exists(batch => batch.IsAborted))
            yield return LogTrait.AbortedTransaction;
        if (Batches.Exists(batch => batch.BaseOffset > uint.MaxValue))
            yield return LogTrait.OffsetBeyond32Bits;
    }

    /// <summary>The key of a marker's record ends with its type, which is 0 for an abort.</summary>
    private static bool IsAbortMarker(StoredBatch marker)
    {
        using var records = BatchRecords.Open(marker.Bytes);
        foreach (var record in records)
            return record.Key.Span[^1] == 0;
        return false;
    }

    /// <summary>A transactional batch is aborted if its producer's next marker is an abort.</summary>
    private void MarkAbortedBatches()
    {
        Dictionary<long, bool> abortsByProducer = [];
        foreach (var batch in Enumerable.Reverse(Batches))
        {
            var producer = batch.Header.ProducerId.Value;
            if (batch.Header.IsControl)
                abortsByProducer[producer] = IsAbortMarker(batch);
            else
                batch.IsAborted = batch.Header.IsTransactional && abortsByProducer.GetValueOrDefault(producer);
        }
    }
}
