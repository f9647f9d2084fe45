using Microsoft.Extensions.Time.Testing;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Clients;
using PartitionOffset = Ottla.Protocol.Messages.DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition;

namespace Ottla.Cli.Tests.Tools;

/// <summary>Tests the client and the tools while the state of some share partitions cannot be read.</summary>
public sealed class UnreadShareStateTests(SharedNode node) : IClassFixture<SharedNode>
{
    [Fact]
    public async Task A_partition_with_a_retriable_error_is_retried_and_one_without_a_start_offset_is_no_error()
    {
        var errors = new Queue<ErrorCode>([ErrorCode.CoordinatorNotAvailable, ErrorCode.None]);
        using var admin = CreateAdmin(Responding("jobs", errors.Dequeue));
        var offsets = await admin.ShareGroups.Offsets("workers");
        Assert.Equal([0, 1], offsets.Keys.Select(partition => partition.Partition));
    }

    [Fact]
    public async Task A_partition_that_stays_unreadable_is_named_with_its_group()
    {
        using var admin = CreateAdmin(Responding("jobs", () => ErrorCode.UnknownServerError));
        var failed = await Assert.ThrowsAsync<BrokerException>(() => admin.ShareGroups.Offsets("workers"));
        Assert.Contains("share group workers for jobs-1 (UNKNOWN_SERVER_ERROR)", failed.Message);
    }

    [Fact]
    public async Task A_timeout_names_the_partitions_of_the_last_response()
    {
        var time = new FakeTimeProvider();
        var isFirst = true;
        var transport = new InterceptedNode(node.Address).On<DescribeShareGroupOffsetsRequest>(_ =>
        {
            if (!isFirst)
            {
                time.Advance(TimeSpan.FromHours(1));
                return null;
            }

            isFirst = false;
            return OffsetsOf("jobs", ErrorCode.CoordinatorNotAvailable);
        });
        await node.Commit("creates-the-offsets-topic", 0, await CreateTopic("timed"));
        var options = node.Options() with { RetryBackoffMs = 0, RetryBackoffMaxMs = 0 };
        using var admin = new AdminClient(options, new(transport, time, new Random(1)));
        var failed = await Assert.ThrowsAsync<BrokerException>(() => admin.ShareGroups.Offsets("workers"));
        Assert.Contains("share group workers for jobs-1 (COORDINATOR_NOT_AVAILABLE) within", failed.Message);
    }

    /// <summary>Partition 0 has a start offset, partition 1 has the error, and partition 2 has not started.</summary>
    private static DescribeShareGroupOffsetsResponse OffsetsOf(string topic, ErrorCode error)
    {
        List<PartitionOffset> partitions =
        [
            new() { PartitionIndex = 0, StartOffset = 0 },
            new() { PartitionIndex = 1, ErrorCode = error },
            new() { PartitionIndex = 2, StartOffset = -1 },
        ];
        return new() { Groups = [new() { Topics = [new() { TopicName = topic, Partitions = partitions }] }] };
    }

    private InterceptedNode Responding(string topic, Func<ErrorCode> nextError) =>
        new InterceptedNode(node.Address).On<DescribeShareGroupOffsetsRequest>(_ => OffsetsOf(topic, nextError()));

    private AdminClient CreateAdmin(InterceptedNode transport) =>
        new(node.Options(), new(transport, TimeProvider.System, new Random(1)));

    private async Task<string> CreateTopic(string name)
    {
        await node.Run("topics", $"--create --topic {name} --partitions 3");
        return name;
    }
}
