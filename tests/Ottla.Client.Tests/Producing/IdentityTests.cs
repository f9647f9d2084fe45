using Ottla.Client.Producing;
using Ottla.Client.Tests.Clusters;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Producing;

/// <summary>An idempotent producer needs an id before it can send anything.</summary>
public sealed class IdentityTests
{
    /// <summary>Far below <see cref="ProducerOptions.DeliveryTimeoutMs"/>.</summary>
    private const int TimeoutMs = 10_000;

    [Fact]
    public async Task InitProducerId_is_retried_soon_after_a_retriable_error()
    {
        var requestCount = 0;
        var cluster = new ScriptedCluster(
            (_, header) =>
                header.ApiKey == ApiKey.InitProducerId
                    ? new InitProducerIdResponse
                    {
                        ErrorCode = ++requestCount < 3 ? ErrorCode.CoordinatorLoadInProgress : ErrorCode.None,
                        ProducerId = 5,
                    }
                    : new ProduceResponse
                    {
                        Responses = [new() { Name = "t", PartitionResponses = [new() { BaseOffset = 7 }] }],
                    }
        );
        var time = new ManualTime();
        var options = new ClientOptions { BootstrapServers = [new("scripted", 1)] };
        await using var producer = new Producer(
            options,
            new ProducerOptions { LingerMs = 0 },
            new(cluster, time, new Random(1))
        );
        var sending = producer.Send(
            new ProducerRecord("t") { Value = "v"u8.ToArray() },
            TestContext.Current.CancellationToken
        );
        await time.SkipBackoffsUntil(() => sending.IsCompleted || time.ElapsedMs >= TimeoutMs);
        Assert.True(
            sending.IsCompleted,
            $"Nothing was sent after {TimeoutMs} ms; the id was asked for {requestCount} times."
        );
        Assert.Equal(7, (await sending).Offset.Value);
    }

    [Fact]
    public async Task A_refused_batch_does_not_make_later_ones_wait_for_InitProducerId()
    {
        var (initCount, produceCount) = (0, 0);
        var cluster = new ScriptedCluster(
            (_, header) =>
            {
                if (header.ApiKey == ApiKey.InitProducerId)
                    return new InitProducerIdResponse { ProducerId = ++initCount };
                var error = ++produceCount == 1 ? ErrorCode.InvalidRecord : ErrorCode.None;
                return new ProduceResponse
                {
                    Responses = [new() { Name = "t", PartitionResponses = [new() { ErrorCode = error }] }],
                };
            }
        );
        await using var producer = new Producer(
            new ClientOptions { BootstrapServers = [new("scripted", 1)] },
            new ProducerOptions { LingerMs = 0 },
            new(cluster, new ManualTime(), new Random(1))
        );
        var record = new ProducerRecord("t") { Value = "v"u8.ToArray() };
        var cancellation = TestContext.Current.CancellationToken;
        await Assert.ThrowsAsync<BrokerException>(async () => await producer.Send(record, cancellation));
        await producer.Send(record, cancellation);
        Assert.Equal(1, initCount);
    }
}
