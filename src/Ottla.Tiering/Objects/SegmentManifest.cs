using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Ottla.Log.Checkpoints;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Objects;

/// <summary>The parts of the `.indexes` object, in their order there.</summary>
internal enum IndexKind
{
    Offset,
    Timestamp,
    ProducerSnapshot,
    LeaderEpoch,
    Transaction,
}

/// <summary>A range of an object.</summary>
/// <param name="Position">Where it begins.</param>
/// <param name="Length">Its bytes.</param>
/// <param name="Checksum">CRC-32C; null in segments that Apache Kafka copied.</param>
internal readonly record struct IndexRange(int Position, int Length, uint? Checksum);

/// <summary>Whole batches of a `.log` object: the unit of reading and caching.</summary>
/// <param name="Position">Where the first batch begins.</param>
/// <param name="Length">Their bytes.</param>
/// <param name="Offset">
/// The key by which the block is searched: an offset within the block that is above all records of earlier blocks.
/// </param>
/// <param name="Checksum">
/// CRC-32C, seeded by <see cref="ChecksumSeed"/>; null in segments that Apache Kafka copied.
/// </param>
internal readonly record struct BlockRange(int Position, int Length, long Offset, uint? Checksum)
{
    /// <summary>
    /// Large enough that request latency does not limit a consumer, small enough for dozens to be cached.
    /// </summary>
    public const int TargetBytes = 4 << 20;

    /// <summary>
    /// The initial value of a block's CRC. Deriving it from the block's offset makes the checksum also detect a
    /// corrupted offset in the manifest, which could make readers skip records.
    /// </summary>
    public static uint ChecksumSeed(long offset) => unchecked((uint)offset ^ (uint)(offset >> 32));
}

/// <summary>
/// The `.rsm-manifest` object, in the format of Aiven's tiered storage plugin for Apache Kafka: where the indexes are,
/// and whether the segment was compressed or encrypted.
/// </summary>
/// <remarks>
/// Ottla adds checksums under `remoteLogSegmentMetadata`, the only place where the plugin ignores unknown fields. They
/// cover what batch checksums do not: offsets, leader epochs, the indexes, and that the bytes are from this segment.
/// </remarks>
/// <param name="Indexes">By <see cref="IndexKind"/>; a missing transaction index is empty.</param>
/// <param name="Blocks">Null in segments that Apache Kafka copied.</param>
internal sealed record SegmentManifest(IndexRange[] Indexes, BlockRange[]? Blocks)
{
    private const string ChecksumsMember = "ottlaChecksums";

    private static readonly string[] _indexNames =
    [
        "offset",
        "timestamp",
        "producerSnapshot",
        "leaderEpoch",
        "transaction",
    ];

    /// <summary>Parses the manifest of a known segment into the ranges of its indexes and blocks.</summary>
    /// <exception cref="RemoteStorageException">
    /// It is invalid, of another segment, or describes a segment that Ottla cannot read.
    /// </exception>
    public static SegmentManifest Parse(ReadOnlyMemory<byte> json, RemoteSegment segment)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return Read(document.RootElement, segment);
        }
        catch (Exception invalid) when (IsParseFailure(invalid))
        {
            throw new RemoteStorageException(
                $"the manifest of segment {segment} is invalid: {invalid.Message.TrimEnd('.')}"
            );
        }
    }

    /// <summary>
    /// Rebuilds a segment's metadata from its manifest alone. Aiven's plugin and Ottla both record it there.
    /// </summary>
    /// <exception cref="RemoteStorageException">The manifest is invalid, or lacks the segment's metadata.</exception>
    public static RemoteSegment ParseSegment(ReadOnlyMemory<byte> json, string topic, PartitionKey key)
    {
        try
        {
            using var document = JsonDocument.Parse(json);

            // Encode the segment as a __remote_log_metadata record and parse it again, which validates its fields.
            return SegmentRecords.Read(SegmentRecords.EncodeSegment(ReadSegment(document.RootElement, topic, key)));
        }
        catch (Exception invalid) when (IsParseFailure(invalid) || invalid is MalformedMessageException)
        {
            throw new RemoteStorageException($"its manifest is invalid: {invalid.Message.TrimEnd('.')}");
        }
    }

    /// <summary>Serializes the manifest as JSON.</summary>
    /// <param name="chunkBytes">
    /// The fixed size of the chunks in which Aiven's plugin reads a segment. It is written for that plugin; Ottla reads
    /// blocks instead.
    /// </param>
    public byte[] Format(RemoteSegment segment, int chunkBytes)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(output))
        {
            json.WriteStartObject();
            json.WriteString("version", "1");
            json.WriteStartObject("chunkIndex");
            json.WriteString("type", "fixed");
            json.WriteNumber("originalChunkSize", chunkBytes);
            json.WriteNumber("originalFileSize", segment.Bytes);
            json.WriteNumber("transformedChunkSize", chunkBytes);
            // The remainder, or a whole chunk if the size is a multiple of the chunk size.
            var lastChunkBytes = segment.Bytes == 0 ? 0 : ((segment.Bytes - 1) % chunkBytes) + 1;
            json.WriteNumber("finalTransformedChunkSize", lastChunkBytes);
            json.WriteEndObject();
            WriteIndexes(json);
            json.WriteBoolean("compression", false);
            json.WriteStartObject("remoteLogSegmentMetadata");
            WriteSegment(json, segment);
            WriteChecksums(json);
            json.WriteEndObject();
            json.WriteEndObject();
        }

        return output.WrittenSpan.ToArray();
    }

    private static bool IsParseFailure(Exception failure) =>
        failure
            is JsonException
                or KeyNotFoundException
                or InvalidOperationException
                or FormatException
                or IndexOutOfRangeException
                or OverflowException;

    private static RemoteSegment ReadSegment(JsonElement root, string topic, PartitionKey key)
    {
        var metadata = root.GetProperty("remoteLogSegmentMetadata");
        var id = metadata.GetProperty("remoteLogSegmentId").GetProperty("id").GetString();
        var epochs = metadata
            .GetProperty("segmentLeaderEpochs")
            .EnumerateObject()
            .Select(static entry => new EpochStart(
                new LeaderEpoch(int.Parse(entry.Name, CultureInfo.InvariantCulture)),
                new Offset(entry.Value.GetInt64())
            ));
        return new()
        {
            Partition = key,
            Topic = topic,
            Id = Uuid.TryParse(id, out var parsed) ? parsed : throw new FormatException("The segment ID is invalid."),
            BaseOffset = metadata.GetProperty("startOffset").GetInt64(),
            NextOffset = metadata.GetProperty("endOffset").GetInt64() + 1,
            Bytes = root.GetProperty("chunkIndex").GetProperty("originalFileSize").GetInt32(),
            MaxTimestampMs = metadata.GetProperty("maxTimestampMs").GetInt64(),
            Epochs = [.. epochs],
            BrokerId = metadata.GetProperty("brokerId").GetInt32(),
            StartedMs = metadata.GetProperty("eventTimestampMs").GetInt64(),
            MayHaveAborts =
                root.GetProperty("segmentIndexes").GetProperty("transaction").ValueKind != JsonValueKind.Null,
        };
    }

    private static SegmentManifest Read(JsonElement root, RemoteSegment segment)
    {
        ThrowIfCompressedOrEncrypted(root, segment);
        if (root.GetProperty("version").GetString() != "1")
            throw new FormatException("Its version is unknown.");
        if (root.GetProperty("chunkIndex").GetProperty("originalFileSize").GetInt32() != segment.Bytes)
            throw new FormatException("It has another size.");

        var checksums = VerifyIdAndFindChecksums(root, segment);
        var indexes = ReadIndexRanges(root, checksums);
        var blocks = checksums is null ? null : ReadBlocks(checksums.Value.GetProperty("blocks"), segment);
        return new(indexes, blocks);
    }

    private static void ThrowIfCompressedOrEncrypted(JsonElement root, RemoteSegment segment)
    {
        var isEncrypted =
            root.TryGetProperty("encryption", out var encryption) && encryption.ValueKind != JsonValueKind.Null;
        string? transformation = null;
        if (isEncrypted)
            transformation = "encrypted (encryption.enabled)";
        else if (root.GetProperty("compression").GetBoolean())
            transformation = "compressed (compression.enabled)";
        if (transformation is not null)
            throw new RemoteStorageException(
                $"segment {segment} was {transformation} by Aiven's plugin, and Ottla cannot read it. Let Apache Kafka lead this partition"
            );
    }

    /// <summary>
    /// Throws if the manifest names another segment. Returns the checksums that Ottla has added, or null if Apache
    /// Kafka copied the segment.
    /// </summary>
    private static JsonElement? VerifyIdAndFindChecksums(JsonElement root, RemoteSegment segment)
    {
        if (!root.TryGetProperty("remoteLogSegmentMetadata", out var metadata))
            return null;
        if (metadata.ValueKind != JsonValueKind.Object)
            return null;

        var hasId = metadata.TryGetProperty("remoteLogSegmentId", out var id);
        if (hasId && id.GetProperty("id").GetString() != segment.Id.ToString())
            throw new FormatException("It belongs to another segment.");

        return metadata.TryGetProperty(ChecksumsMember, out var checksums) ? checksums : null;
    }

    private static IndexRange[] ReadIndexRanges(JsonElement root, JsonElement? checksums)
    {
        var indexes = new IndexRange[_indexNames.Length];
        for (var kind = 0; kind < indexes.Length; kind++)
        {
            var range = root.GetProperty("segmentIndexes").GetProperty(_indexNames[kind]);
            var (position, length) =
                range.ValueKind == JsonValueKind.Null
                    ? (0, 0)
                    : (range.GetProperty("position").GetInt32(), range.GetProperty("size").GetInt32());
            if (position < 0 || length < 0)
                throw new FormatException("An index has a negative position or size.");
            indexes[kind] = new IndexRange(position, length, checksums?.GetProperty("indexes")[kind].GetUInt32());
        }

        return indexes;
    }

    /// <summary>
    /// Parses rows of [length, offset, checksum]. The blocks are contiguous, so their positions are not stored.
    /// </summary>
    private static BlockRange[] ReadBlocks(JsonElement table, RemoteSegment segment)
    {
        var blocks = new List<BlockRange>();
        var position = 0;
        foreach (var row in table.EnumerateArray())
        {
            var block = new BlockRange(
                position,
                Length: row[0].GetInt32(),
                Offset: row[1].GetInt64(),
                Checksum: row[2].GetUInt32()
            );
            if (block.Length <= 0 || (blocks is [.., var last] && block.Offset <= last.Offset))
                throw new FormatException("Its blocks are out of order.");
            blocks.Add(block);
            position = checked(position + block.Length);
        }

        return position == segment.Bytes
            ? [.. blocks]
            : throw new FormatException("Its blocks do not add up to the segment.");
    }

    private static void WriteSegment(Utf8JsonWriter json, RemoteSegment segment)
    {
        json.WriteStartObject("remoteLogSegmentId");
        json.WriteStartObject("topicIdPartition");
        json.WriteString("topicId", segment.Partition.TopicId.ToString());
        json.WriteStartObject("topicPartition");
        json.WriteString("topic", segment.Topic);
        json.WriteNumber("partition", segment.Partition.Partition);
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteString("id", segment.Id.ToString());
        json.WriteEndObject();
        json.WriteNumber("startOffset", segment.BaseOffset);
        json.WriteNumber("endOffset", segment.NextOffset - 1);
        json.WriteNumber("maxTimestampMs", segment.MaxTimestampMs);
        json.WriteNumber("brokerId", segment.BrokerId);
        json.WriteNumber("eventTimestampMs", segment.StartedMs);
        json.WriteStartObject("segmentLeaderEpochs");
        foreach (var (epoch, start) in segment.Epochs)
            json.WriteNumber(epoch.Value.ToString(CultureInfo.InvariantCulture), start.Value);
        json.WriteEndObject();
    }

    private void WriteIndexes(Utf8JsonWriter json)
    {
        json.WriteStartObject("segmentIndexes");
        for (var kind = 0; kind < Indexes.Length; kind++)
        {
            if ((IndexKind)kind == IndexKind.Transaction && Indexes[kind].Length == 0)
            {
                json.WriteNull(_indexNames[kind]);
                continue;
            }

            json.WriteStartObject(_indexNames[kind]);
            json.WriteNumber("position", Indexes[kind].Position);
            json.WriteNumber("size", Indexes[kind].Length);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private void WriteChecksums(Utf8JsonWriter json)
    {
        Invariant.That(Blocks is not null);
        json.WriteStartObject(ChecksumsMember);
        json.WriteStartArray("indexes");
        foreach (var index in Indexes)
            json.WriteNumberValue(index.Checksum!.Value);
        json.WriteEndArray();
        json.WriteStartArray("blocks");
        foreach (var block in Blocks)
        {
            json.WriteStartArray();
            json.WriteNumberValue(block.Length);
            json.WriteNumberValue(block.Offset);
            json.WriteNumberValue(block.Checksum!.Value);
            json.WriteEndArray();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }
}
