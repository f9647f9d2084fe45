using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Races.Scheduling;

namespace Ottla.Races.Replication;

/// <summary>A batch of one record. Its value is unique, and is also its producer ID.</summary>
internal readonly record struct ModelRecord(int Offset, int Epoch, int Value)
{
    public static byte[] EncodeNew(int value) => new ModelRecord(Offset: 0, Epoch: -1, value).Encode();

    /// <summary>Reads the records of a fetch response, and disposes of their source.</summary>
    public static List<ModelRecord> Decode(IRecordsSource? source)
    {
        var bytes = new byte[source?.Length ?? 0];
        using (source)
            source?.ReadInto(bytes);

        List<ModelRecord> records = [];
        for (var reader = new BatchReader(bytes); reader.Next(); )
        {
            var header = reader.Header;
            Scheduler.Check(
                header.HasValidCrc(bytes.AsSpan(reader.CurrentPosition..reader.Position)),
                "A batch is corrupt."
            );
            records.Add(
                new((int)header.BaseOffset.Value, header.PartitionLeaderEpoch.Value, (int)header.ProducerId.Value)
            );
        }

        return records;
    }

    public byte[] Encode()
    {
        var options = new BatchOptions
        {
            BaseOffset = new(Offset),
            PartitionLeaderEpoch = new(Epoch),
            ProducerId = new(Value),
            ProducerEpoch = 0,
            BaseSequence = 0,
        };
        using var builder = new BatchBuilder(options);
        builder.Append(Scheduler.Time.GetUtcNow().ToUnixTimeMilliseconds(), "key"u8.ToArray(), "value"u8.ToArray());
        return builder.Build().ToArray();
    }
}

/// <summary>The log of a broker that exists only in the model.</summary>
internal sealed class ModelLog : List<ModelRecord>
{
    public int LastEpoch => Count == 0 ? LeaderEpoch.None.Value : this[^1].Epoch;

    /// <summary>
    /// Returns the latest epoch up to the given one that has records here, and the offset after them.
    /// </summary>
    public (int Epoch, int End) EndOf(int epoch)
    {
        var last = FindLastIndex(record => record.Epoch <= epoch);
        return (last < 0 ? epoch : this[last].Epoch, last + 1);
    }

    public void TruncateTo(long end) => RemoveAll(record => record.Offset >= end);
}
