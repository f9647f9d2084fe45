using System.Text;
using Ottla.Protocol.Batches;
using Ottla.Runtime.Files;

namespace Ottla.Histories.Judges;

/// <summary>A record as it lies on a disk.</summary>
internal readonly record struct StoredRecord(long Offset, int Epoch, string Value);

/// <summary>The batches of one replica, read from its files by nothing but the format.</summary>
internal sealed class StoredLog
{
    private const int SegmentBytesMax = 1 << 30;

    private readonly Dictionary<long, int> _coordinatorEpochs = [];
    private int _lastEpoch;

    private StoredLog(string where) => Where = where;

    /// <summary>For sentences: `n2:/data/orders-0`.</summary>
    public string Where { get; }

    /// <summary>Each batch by its first offset: what it is, down to the bit.</summary>
    public Dictionary<long, (long Last, int Epoch, uint Crc)> Batches { get; } = [];

    public List<StoredRecord> Records { get; } = [];

    public long End { get; private set; }

    /// <summary>Reads all segments.</summary>
    /// <param name="disk">Where they lie.</param>
    /// <param name="host">For sentences.</param>
    /// <param name="directory">The partition's.</param>
    /// <param name="hasText">Whether records are read, whose values are texts.</param>
    /// <param name="wrong">What can't be, or null.</param>
    public static StoredLog Read(IFileSystem disk, string host, string directory, bool hasText, out string? wrong)
    {
        var log = new StoredLog($"{host}:{directory}");
        wrong = null;
        if (!disk.DirectoryExists(directory)) return log;
        var segments = disk.List(directory).Where(e => e.Name.EndsWith(".log", StringComparison.Ordinal)).Select(e => e.Name).Order(StringComparer.Ordinal);
        foreach (var segment in segments) wrong ??= log.Add(disk.ReadAll($"{directory}/{segment}", SegmentBytesMax), hasText);
        return log;
    }

    private string? Add(ReadOnlySpan<byte> bytes, bool hasText)
    {
        while (BatchHeader.TryRead(bytes, out var header) && header.SizeInBytes <= bytes.Length)
        {
            var batch = bytes[..header.SizeInBytes];
            var (first, last, epoch) = (header.BaseOffset.Value, header.LastOffset.Value, header.PartitionLeaderEpoch.Value);
            if (!header.HasValidCrc(batch)) return $"{Where} has a batch at offset {first} whose checksum is wrong";
            if (first < End) return $"{Where} has a batch at offset {first} behind one that ends at {End - 1}";
            if (epoch < _lastEpoch) return $"{Where} has epoch {epoch} at offset {first} behind epoch {_lastEpoch}";
            Batches.Add(first, (last, epoch, header.Crc));
            (End, _lastEpoch) = (last + 1, epoch);
            if (header.IsControl && AddMarker(header, batch) is { } late) return late;
            if (hasText && !header.IsControl)
            {
                using var opened = BatchRecords.Open(batch);
                foreach (var record in opened) Records.Add(new(record.Offset.Value, epoch, Encoding.UTF8.GetString(record.Value.Span)));
            }

            bytes = bytes[header.SizeInBytes..];
        }

        return bytes.Length == 0 ? null : $"{Where} ends with {bytes.Length} bytes that are no batch";
    }

    /// <summary>A coordinator that was deposed ends no transaction any more: it may be the producer's next one by now.</summary>
    private string? AddMarker(in BatchHeader header, ReadOnlySpan<byte> batch)
    {
        using var opened = BatchRecords.Open(batch);
        foreach (var record in opened)
        {
            if (ControlRecord.CoordinatorEpochOf(record.Value) is not { } epoch) continue;
            var latest = _coordinatorEpochs.GetValueOrDefault(header.ProducerId.Value);
            if (epoch < latest) return $"{Where} has a marker of coordinator epoch {epoch} at offset {record.Offset}, behind one of epoch {latest}";
            _coordinatorEpochs[header.ProducerId.Value] = epoch;
        }

        return null;
    }
}
