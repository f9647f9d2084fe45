using System.Buffers;
using Ottla.Log.Importing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Restoring;

/// <summary>Prepares the verified contents of a data file for an import.</summary>
internal static class BatchEdits
{
    /// <summary>
    /// Converts messages from before Kafka 0.11, whose headers lack the first offset. Other contents are returned as
    /// they are.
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

            converted.Write(LegacyMessages.ToBatch(reader.Header, reader.Current));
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
}
