using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Clients;

namespace Ottla.Client.Tests.EndToEnd;

/// <summary>A consumer never commits records that the application did not take from the result of a poll.</summary>
public sealed class UnreadRecordsTests(SharedNode node) : IClassFixture<SharedNode>, IDisposable
{
    private const int Records = 100;

    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(2), TimeProvider.System);

    [Theory]
    [InlineData(GroupProtocol.Classic, 4)]
    [InlineData(GroupProtocol.Consumer, 4)]
    [InlineData(GroupProtocol.Classic, Records - 1)]
    public async Task Closing_commits_up_to_the_record_whose_handler_threw(GroupProtocol protocol, int failing)
    {
        var partition = await Fill($"throws-{protocol}-{failing}");
        await Assert.ThrowsAsync<FormatException>(async () =>
        {
            await using var consumer = Subscribed(partition, protocol);
            foreach (var record in await PollSome(consumer))
            {
                if (record.Offset.Value == failing)
                    throw new FormatException();
            }
        });
        Assert.Equal(failing, await Committed(partition));
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(4, true)]
    [InlineData(Records - 1, false)]
    public async Task Closing_commits_up_to_the_index_at_which_a_loop_stopped(int failing, bool readsLastFirst)
    {
        var partition = await Fill($"indexed-{failing}-{readsLastFirst}");
        await using (var consumer = Subscribed(partition))
        {
            var records = await PollSome(consumer);
            if (readsLastFirst)
                Assert.Equal(Records - 1, records[^1].Offset.Value);
            for (var i = 0; i <= failing; i++)
                Assert.Equal(i, records[i].Offset.Value);
        }

        Assert.Equal(failing, await Committed(partition));
    }

    [Fact]
    public async Task The_next_poll_continues_an_indexed_loop_that_stopped_at_its_first_record()
    {
        var partition = await Fill("first");
        await using var consumer = Subscribed(partition);
        Assert.Equal(0, (await PollSome(consumer))[0].Offset.Value);
        Assert.Equal(new Offset(1), consumer.Position(partition));
    }

    [Fact]
    public async Task Closing_commits_nothing_of_a_poll_whose_records_were_never_read()
    {
        var partition = await Fill("untouched");
        await using (var consumer = Subscribed(partition))
            await PollSome(consumer);
        Assert.Equal(0, await Committed(partition));
    }

    [Fact]
    public async Task Closing_commits_everything_after_a_complete_loop()
    {
        var partition = await Fill("complete");
        await using (var consumer = Subscribed(partition))
            Assert.Equal(Records, (await PollSome(consumer)).Sum(_ => 1));
        Assert.Equal(Records, await Committed(partition));
    }

    [Fact]
    public async Task The_next_poll_returns_the_records_that_a_loop_did_not_reach_and_commits_none_of_them()
    {
        var partition = await Fill("resumed");
        await using var consumer = Subscribed(partition);
        Assert.Equal(5, (await PollSome(consumer)).Take(5).Sum(_ => 1));
        Assert.Equal(new Offset(5), consumer.Position(partition));
        Assert.Equal(5, (await PollSome(consumer))[0].Offset.Value);
        Assert.Equal(5, await Committed(partition));
    }

    [Fact]
    public async Task A_commit_inside_a_loop_includes_the_current_record_and_closing_does_not_take_it_back()
    {
        var partition = await Fill("inside");
        await using (var consumer = Subscribed(partition))
        {
            foreach (var record in await PollSome(consumer))
            {
                await consumer.Commit(_timeout.Token);
                if (record.Offset.Value == 2)
                    break;
            }
        }

        Assert.Equal(3, await Committed(partition));
    }

    [Fact]
    public async Task A_seek_overrides_the_unread_records()
    {
        var partition = await Fill("sought");
        await using (var consumer = Subscribed(partition))
        {
            Assert.Equal(0, (await PollSome(consumer))[0].Offset.Value);
            consumer.Seek(partition, StartAt.At(new Offset(50)));
        }

        Assert.Equal(50, await Committed(partition));
    }

    public void Dispose() => _timeout.Dispose();

    private async Task<TopicPartition> Fill(string topic)
    {
        await using var producer = new Producer(
            node.Options(),
            new ProducerOptions { LingerMs = 60_000 },
            node.Platform
        );
        for (var i = 0; i < Records; i++)
            await producer.Enqueue(new ProducerRecord(topic) { Partition = 0, Value = new byte[1] });
        return new TopicPartition(topic, 0);
    }

    private Consumer Subscribed(TopicPartition partition, GroupProtocol protocol = GroupProtocol.Classic)
    {
        var options = new ConsumerOptions
        {
            GroupId = partition.Topic,
            GroupProtocol = protocol,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            AutoCommitIntervalMs = 0,
            FetchMaxWaitMs = 20,
        };
        var consumer = new Consumer(node.Options(), options, node.Platform);
        consumer.Subscribe([partition.Topic]);
        return consumer;
    }

    private async Task<IReadOnlyList<ConsumedRecord>> PollSome(Consumer consumer)
    {
        while (true)
        {
            if (await consumer.Poll(1_000, _timeout.Token) is { Count: > 0 } records)
                return records;
        }
    }

    private async Task<long> Committed(TopicPartition partition)
    {
        using var admin = new AdminClient(node.Options(), node.Platform);
        return (await admin.Groups.Offsets(partition.Topic)).TryGetValue(partition, out var committed)
            ? committed.Offset.Value
            : 0;
    }
}
