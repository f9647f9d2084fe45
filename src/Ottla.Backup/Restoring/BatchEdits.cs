using System.Buffers;
using Ottla.Log.Importing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Restoring;

/// <summary>Prepares the verified contents of a data file for an import.</summary>
internal static class BatchEdits
{
    /// <summary>
    /// Converts messages from before Kafka 0.11, which brokers do not import. Other contents are returned as they are.
    /// </summary>
    public static ReadOnlyMemory<byte> ConvertLegacyMessages(ReadOnlyMemory<byte> batches)
    {
        // Null until the first old message, so that a file without any is not copied.
        ArrayBufferWriter<byte>? converted = null;
        for (var reader = new BatchReader(batches.Span); reader.Next(); )
        {
            if (reader.Header.Magic == BatchHeader.MagicLatest)
            {
                converted?.Write(reader.Current);
                continue;
            }

            if (converted is null)
            {
                converted = new(batches.Length);
                converted.Write(batches.Span[..reader.CurrentPosition]);
            }

            Convert(reader.Header, LegacyMessages.Read(reader.Current), converted);
        }

        return converted?.WrittenMemory ?? batches;
    }

    /// <summary>Removes the records at and after <paramref name="end"/>.</summary>
    public static ReadOnlyMemory<byte> TruncateTo(ReadOnlyMemory<byte> batches, Offset end)
    {
        for (var reader = new BatchReader(batches.Span); reader.Next(); )
        {
            if (reader.Header.NextOffset <= end)
                continue;
            // This is the first batch that extends beyond the end. Keep its records below the end, if any, and drop all
            // later batches.
            var part = ImportBatches.Slice(reader.Current, reader.Header.BaseOffset, end) ?? [];
            return (byte[])[.. batches.Span[..reader.CurrentPosition], .. part];
        }

        return batches;
    }

    private static void Convert(
        in BatchHeader header,
        IReadOnlyList<LegacyRecord> records,
        ArrayBufferWriter<byte> target
    )
    {
        using var builder = new BatchBuilder(
            new BatchOptions
            {
                BaseOffset = records[0].Offset,
                Compression = header.Compression,
                LogAppendTimeMs = header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : null,
            }
        );
        foreach (var record in records)
            builder.AppendAt(record.Offset, record.Timestamp, record.Key, record.Value);
        target.Write(builder.Build().Span);
    }
}
