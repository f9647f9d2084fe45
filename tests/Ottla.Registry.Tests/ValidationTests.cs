using Confluent.Kafka;
using static Ottla.Registry.Tests.Requests;

namespace Ottla.Registry.Tests;

public sealed class ValidationTests
{
    [Theory]
    [InlineData("key", 1)]
    [InlineData("value", 3)]
    public async Task A_validated_topic_takes_only_records_with_a_schema_of_its_subject(string part, int brokers)
    {
        await using var kafka = await Clusters.Start(brokers);
        await kafka.CreateTopicAsync("strict", config: new Dictionary<string, string> { [$"confluent.{part}.schema.validation"] = "true" });
        await kafka.CreateTopicAsync("lax");
        var foreign = (await kafka.Brokers[0].Register("lax-value", Record("a"))).Id;
        await kafka.WaitForReplicationAsync();
        await kafka.Faults.MoveLeaderAsync("strict", 0, (await kafka.GetLeaderAsync(Clusters.Topic) % brokers) + 1);
        var config = new ProducerConfig { BootstrapServers = kafka.BootstrapServers, CompressionType = CompressionType.Lz4, LingerMs = 0 };
        using var producer = new ProducerBuilder<byte[]?, byte[]?>(config).Build();

        Assert.Equal(ErrorCode.InvalidRecord, await Send("strict", "plain"u8.ToArray()));
        Assert.Equal(ErrorCode.InvalidRecord, await Send("strict", [0, 0, 0, 0, (byte)foreign, 2]));
        Assert.Equal(ErrorCode.InvalidRecord, await Send("strict", [0, 0, 0, 0, 2, 2]));
        var own = await kafka.Brokers[^1].Register($"strict-{part}", Record("b"));
        Assert.Equal(ErrorCode.NoError, await Send("strict", [0, 0, 0, 0, (byte)own.Id, 2]));
        Assert.Equal(ErrorCode.NoError, await Send("strict", [2], [1, .. ((Guid)own.Json["guid"]!).ToByteArray(bigEndian: true)]));
        Assert.Equal(ErrorCode.NoError, await Send("strict", null));
        Assert.Equal(ErrorCode.NoError, await Send("lax", "plain"u8.ToArray()));
        Assert.Equal(3, (await kafka.ReadAllAsync("strict")).DistinctBy(record => Convert.ToHexString((part == "key" ? record.KeyBytes : record.ValueBytes) ?? [])).Count());

        async Task<ErrorCode> Send(string topic, byte[]? bytes, byte[]? header = null)
        {
            var other = "not validated"u8.ToArray();
            var message = new Message<byte[]?, byte[]?> { Key = part == "key" ? bytes : other, Value = part == "key" ? other : bytes, Headers = [] };
            if (header is not null) message.Headers.Add($"__{part}_schema_id", header);
            try
            {
                await producer.ProduceAsync(topic, message);
                return ErrorCode.NoError;
            }
            catch (ProduceException<byte[]?, byte[]?> refused)
            {
                return refused.Error.Code;
            }
        }
    }
}
