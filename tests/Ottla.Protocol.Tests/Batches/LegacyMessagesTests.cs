using System.Text;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Wire;

namespace Ottla.Protocol.Tests.Batches;

public sealed class LegacyMessagesTests
{
    public static TheoryData<string> LegacyNames =>
        [.. GoldenCase.All.Where(golden => golden.Batches[0]["magic"] < 2).Select(golden => golden.Name)];

    [Theory, MemberData(nameof(LegacyNames))]
    public void Golden_messages_of_magic_0_and_1_decode_to_their_records(string name)
    {
        var golden = GoldenCase.Named(name);
        var reader = new BatchReader(golden.Bytes, checkCrc: true);
        foreach (var batch in golden.Batches)
        {
            Assert.True(reader.Next());
            Assert.Equal(
                (batch["last"], batch.Compression, batch.TimestampType),
                (reader.Header.LastOffset.Value, reader.Header.Compression, reader.Header.TimestampType)
            );
            Assert.Equal(batch["base"], LegacyMessages.BaseOffset(reader.Current).Value);
            var records = LegacyMessages.Read(reader.Current);
            Assert.Equal(
                batch.Records.Select(record => (record.Offset, record.Timestamp)),
                records.Select(record => (record.Offset.Value, record.Timestamp))
            );
            Assert.Equal(batch.Records.Select(record => record.Key), records.Select(record => record.Key));
            Assert.Equal(batch.Records.Select(record => record.Value), records.Select(record => record.Value));
        }

        Assert.False(reader.Next());
    }

    [Fact]
    public void Gaps_that_compaction_has_left_in_a_compressed_message_are_kept()
    {
        var message = LegacyBatches.Wrap(107, LegacyBatches.Plain(2, "a", null), LegacyBatches.Plain(7, "b", "1"));
        Assert.Equal([102, 107], LegacyMessages.Read(message).Select(record => record.Offset.Value));
    }

    [Theory]
    [InlineData(5, 1, 1)]
    [InlineData(5, 1, 0)]
    [InlineData(5, -1, 0)]
    [InlineData(5, 0, 6)]
    [InlineData(long.MaxValue, 0, int.MaxValue)]
    public void Impossible_inner_offsets_are_rejected(long outer, long first, long last)
    {
        var message = LegacyBatches.Wrap(
            outer,
            LegacyBatches.Plain(first, "a", "1"),
            LegacyBatches.Plain(last, "b", "1")
        );
        Assert.Throws<MalformedMessageException>(() => LegacyMessages.Read(message));
    }

    [Fact]
    public void A_wrapper_may_contain_messages_of_the_other_old_format()
    {
        var inner = LegacyBatches.Plain(7, "a", "1");
        var oldWrapper = LegacyMessages.Read(LegacyBatches.AsMagic0(LegacyBatches.Wrap(7, inner))).Single();
        var oldInner = LegacyMessages.Read(LegacyBatches.Wrap(9, LegacyBatches.AsMagic0(inner))).Single();

        Assert.Equal((7, "1"), (oldWrapper.Offset.Value, Encoding.UTF8.GetString(oldWrapper.Value!)));
        Assert.Equal((9, "1"), (oldInner.Offset.Value, Encoding.UTF8.GetString(oldInner.Value!)));
    }

    [Fact]
    public void An_inner_message_with_a_wrong_checksum_is_rejected()
    {
        var inner = LegacyBatches.Plain(0, "a", "1");
        inner[^1] ^= 1;
        var error = Assert.Throws<MalformedMessageException>(() => LegacyMessages.Read(LegacyBatches.Wrap(0, inner)));
        Assert.Contains("invalid checksum", error.Message);
    }

    [Fact]
    public void Decompression_stops_at_the_limit()
    {
        var message = LegacyBatches.Gzip(0, ("a", new string('x', 100_000)));
        var error = Assert.Throws<MalformedMessageException>(() => LegacyMessages.Read(message, 50_000));
        Assert.Contains("more than 50000 bytes", error.Message);
    }

    [Fact]
    public void A_corrupted_message_either_decodes_or_is_rejected_as_malformed()
    {
        foreach (var golden in LegacyNames.Select(row => GoldenCase.Named(row.Data)))
        {
            for (var i = 0; i < Math.Min(golden.Bytes.Length, 300); i++)
            {
                foreach (var value in (byte[])[0, 1, 0x7f, 0x80, 0xff])
                {
                    try
                    {
                        Assert.NotNull(LegacyMessages.Read(BatchHeaderTests.WithByte(golden.Bytes, i, value)));
                    }
                    catch (MalformedMessageException) { }
                }
            }
        }
    }
}
