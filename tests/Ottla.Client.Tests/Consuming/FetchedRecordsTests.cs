using System.Text;
using Ottla.Client.Consuming;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Consuming;

public sealed class FetchedRecordsTests
{
    private static readonly TopicPartition Partition = new("t", 0);

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    public void A_fetch_inside_a_batch_returns_only_the_records_from_its_offset_on(CompressionType codec)
    {
        var fetched = new FetchedRecords(Partition, new Offset(11), Batch(10, codec, "a", "b", "c"), null, true, new());
        Assert.Equal(["11 b", "12 c"], All(fetched));
        Assert.Equal(13, fetched.NextOffset.Value);
    }

    [Fact]
    public void A_fetch_inside_a_compressed_message_of_format_1_returns_the_records_from_its_offset_on()
    {
        byte[] bytes =
        [
            .. LegacyBatches.Gzip(12, ("k", "a"), ("k", "b"), ("k", "c")),
            .. LegacyBatches.Plain(13, "k", "d"),
        ];
        var fetched = new FetchedRecords(Partition, new Offset(11), bytes, null, true, new());
        Assert.Equal(["11 b", "12 c", "13 d"], All(fetched));
        Assert.Equal(14, fetched.NextOffset.Value);
    }

    [Fact]
    public void A_partial_batch_is_left_for_the_next_fetch()
    {
        var whole = Batch(0, CompressionType.None, "a");
        var cut = Batch(1, CompressionType.None, "b");
        var fetched = new FetchedRecords(Partition, Offset.Zero, Join(whole, cut[..^1]), null, true, new());
        Assert.Equal(["0 a"], All(fetched));
        Assert.Equal(1, fetched.NextOffset.Value);
    }

    [Fact]
    public void A_wrong_checksum_is_an_error_and_not_data()
    {
        var bytes = Batch(0, CompressionType.None, "a").ToArray();
        bytes[^2] ^= 1;
        var fetched = new FetchedRecords(Partition, Offset.Zero, bytes, null, true, new());
        Assert.Equal(ErrorCode.CorruptMessage, Assert.Throws<BrokerException>(() => fetched.Next()).Code);
    }

    /// <summary>Any producer can write such a batch with a valid checksum.</summary>
    [Fact]
    public void A_batch_that_cannot_be_decompressed_names_its_partition_and_offset()
    {
        var bytes = Batch(7, CompressionType.Gzip, "a").ToArray();
        bytes.AsSpan(BatchHeader.Size).Fill(0xff);
        var fetched = new FetchedRecords(Partition, Offset.Zero, bytes, null, checkCrcs: false, new());
        var failed = Assert.Throws<BrokerException>(() => fetched.Next());
        Assert.Equal(ErrorCode.CorruptMessage, failed.Code);
        Assert.StartsWith(
            "Record batch for partition t-0 at offset 7 cannot be read",
            failed.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Records_of_an_aborted_transaction_are_skipped_only_up_to_its_marker()
    {
        var bytes = Join(
            InTransaction(0, producer: 1, "aborted"),
            InTransaction(1, producer: 2, "committed"),
            Batch(2, CompressionType.None, "plain"),
            Marker(3, producer: 1, commits: false),
            Marker(4, producer: 2, commits: true),
            InTransaction(5, producer: 1, "later"),
            Marker(6, producer: 1, commits: true)
        );
        var aborted = new List<FetchResponse.AbortedTransaction>
        {
            new() { ProducerId = 1, FirstOffset = 0 },
        };
        var fetched = new FetchedRecords(Partition, Offset.Zero, bytes, aborted, true, new());
        Assert.Equal(["1 committed", "2 plain", "5 later"], All(fetched));
        Assert.Equal(7, fetched.NextOffset.Value);
    }

    [Fact]
    public void A_response_with_only_markers_advances_the_position()
    {
        var fetched = new FetchedRecords(
            Partition,
            Offset.Zero,
            Marker(0, producer: 1, commits: true),
            null,
            true,
            new()
        );
        Assert.Empty(All(fetched));
        Assert.Equal(1, fetched.NextOffset.Value);
    }

    /// <summary>
    /// While the records of one response are returned, the next fetch starts at the end of that response.
    /// </summary>
    [Fact]
    public void The_next_fetch_starts_after_the_buffered_records_even_if_they_are_unread()
    {
        var state = new PartitionState(Partition, StartAt.At(new Offset(1)));
        Assert.Equal(new Offset(1), state.NextFetchOffset);
        state.BufferRecords(
            new FetchedRecords(
                Partition,
                new Offset(1),
                Join(
                    Batch(0, CompressionType.None, "a", "b"),
                    Batch(2, CompressionType.None, "c"),
                    Batch(3, CompressionType.None, "cut")[..^1]
                ),
                null,
                true,
                new()
            )
        );
        Assert.Equal(new Offset(3), state.NextFetchOffset);
        state.BufferRecords(
            new FetchedRecords(Partition, new Offset(3), Batch(3, CompressionType.None, "d"), null, true, new())
        );
        Assert.Equal(["1 b", "2 c"], All(state.Fetched!));
        state.AdvancePastFetched();
        Assert.Equal(new Offset(3), state.Position);
        Assert.Equal(["3 d"], All(state.Fetched!));
        state.AdvancePastFetched();
        Assert.Equal((new Offset(4), null), (state.Position, state.Fetched));
        state.Seek(StartAt.At(new Offset(2)));
        Assert.Equal(new Offset(2), state.NextFetchOffset);
    }

    private static List<string> All(FetchedRecords fetched)
    {
        var all = new List<string>();
        while (fetched.Next() is { } record)
            all.Add($"{record.Offset} {Encoding.UTF8.GetString(record.Value!.Value.Span)}");
        return all;
    }

    private static ReadOnlyMemory<byte> Batch(long offset, CompressionType codec, params string[] values) =>
        Build(new BatchOptions { BaseOffset = new(offset), Compression = codec }, values);

    private static ReadOnlyMemory<byte> InTransaction(long offset, long producer, params string[] values) =>
        Build(
            new BatchOptions
            {
                BaseOffset = new(offset),
                ProducerId = new(producer),
                ProducerEpoch = 0,
                BaseSequence = 0,
                IsTransactional = true,
            },
            values
        );

    private static ReadOnlyMemory<byte> Marker(long offset, long producer, bool commits)
    {
        var marker = ControlRecord.EndTransactionMarker(commits, new(producer), 0, 0, 0, LeaderEpoch.None);
        BatchHeader.SetBaseOffset(marker, new Offset(offset));
        return marker;
    }

    private static ReadOnlyMemory<byte> Build(BatchOptions options, string[] values)
    {
        using var builder = new BatchBuilder(options);
        foreach (var value in values)
            builder.Append(1, default, Encoding.UTF8.GetBytes(value));
        return builder.Build().ToArray();
    }

    private static byte[] Join(params ReadOnlyMemory<byte>[] parts) => [.. parts.SelectMany(part => part.ToArray())];
}
