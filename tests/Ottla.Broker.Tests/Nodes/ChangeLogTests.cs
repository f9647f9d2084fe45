using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Ottla.Broker.Audit;
using Ottla.Broker.Security;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;
using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Security;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

public sealed class ChangeLogTests : IDisposable
{
    private readonly RecordedLogs _logs = new() { Level = LogLevel.Information };

    [Fact]
    public async Task The_life_of_a_topic_is_logged_with_who_asked_and_not_again_after_a_restart()
    {
        var files = new MemoryFileSystem();
        await using (var node = await TestNode.Start(files))
        {
            using var client = await node.Connect();
            await client.CreateTopic("orders");
            await client.Call<CreatePartitionsResponse>(
                new CreatePartitionsRequest
                {
                    Topics =
                    [
                        new()
                        {
                            Name = "orders",
                            Count = 3,
                            Assignments = null,
                        },
                    ],
                },
                3
            );
            await client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TopicNames = ["orders", "missing"] }, 5);
            await client.Call<MetadataResponse>(
                new MetadataRequest { Topics = [new() { Name = "typo" }], AllowAutoTopicCreation = true },
                9
            );
            await TestWait.Until(() => node.Logged().Contains("Topic:typo (automatic"));

            var log = node.Logged();
            Assert.Contains("Created 1 topic: orders (1 partition, ID ", log);
            Assert.Contains("Added partitions to 1 topic: orders (from 1 to 3)\n", log);
            Assert.Contains("Deleted 1 topic: orders\n", log);
            Assert.Matches(@"DeleteTopics by User:ANONYMOUS from 127.0.0.1 \(client ID .+\): Topic:orders\n", log);
        }

        await using var restarted = await TestNode.Start(files);
        Assert.DoesNotContain("Created 1 topic", restarted.Logged());
    }

    [Fact]
    public void Thousands_of_new_leaders_get_one_line()
    {
        var log = new MetadataChangeLog(_logs, isCaughtUp: () => true);
        var image = MetadataImage.Empty;
        var id = new Uuid(1, 1);
        var numbers = Enumerable.Range(0, 3_000).ToList();
        var partitions = numbers.Select(number => new PartitionRecord
        {
            TopicId = id,
            PartitionId = number,
            Replicas = [1, 2],
            Isr = [1, 2],
            Leader = 1,
            LeaderEpoch = 0,
        });

        Commit([new TopicRecord { Name = "t", TopicId = id }, .. partitions]);
        Commit(
            numbers.Select(number => new PartitionChangeRecord
            {
                TopicId = id,
                PartitionId = number,
                Leader = 2,
            })
        );

        var line = Assert.Single(_logs.Text.Split('\n'));
        Assert.Contains("Changed the leader of 3,000 partitions: t-0 (from 1 to 2, epoch 1), ", line);
        Assert.EndsWith(" and 2990 more", line);

        void Commit(IEnumerable<object> records)
        {
            var delta = new MetadataDelta(image, new SharedLists());
            foreach (var record in records)
                delta.Replay(record);
            image = delta.Apply(image.Provenance, lastTimestampMs: 0);
            log.Publish(delta.Old, image, delta);
        }
    }

    [Fact]
    public void A_client_that_keeps_failing_is_counted_and_hides_no_other()
    {
        var time = new FakeTimeProvider();
        var log = new SecurityLog(_logs, time, audit: null);
        var peer = new AuditSource(Principal: null, "127.0.0.1", "CLIENT", ClientId: null);

        for (var attempt = 0; attempt < 1_000; attempt++)
            log.ReportFailedLogin("alice", peer, "PLAIN", "invalid credentials");
        log.ReportFailedLogin("bob", peer, "PLAIN", "invalid credentials");
        Assert.Equal(21, _logs.Text.Split('\n').Length);
        Assert.Contains("user bob", _logs.Text);

        time.Advance(TimeSpan.FromMinutes(1));
        log.ReportFailedLogin("alice", peer, "PLAIN", "invalid credentials");
        Assert.Contains("980 repeated lines were dropped", _logs.Text);
    }

    public void Dispose() => _logs.Dispose();
}
