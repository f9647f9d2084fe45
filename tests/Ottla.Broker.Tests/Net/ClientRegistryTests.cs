using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;

namespace Ottla.Broker.Tests.Net;

public sealed class ClientRegistryTests
{
    [Fact]
    public void A_rate_follows_the_traffic_and_falls_to_zero()
    {
        var use = new TopicUse("t", writes: true, firstMs: 0);
        for (var now = 0; now < 35_000; now += 100)
            use.Add(100, now);
        Assert.Equal((1000, 0), (use.BytesPerSecond(35_000), use.BytesPerSecond(55_000)));
    }

    [Fact]
    public void Known_topics_allocate_nothing()
    {
        var topics = new ConnectionTopics(new(2), () => 0);
        Assert.Equal(0, Allocations.OfRepeated(Use));

        void Use()
        {
            for (var at = 0; at < 10; at++)
                topics.Record("t", writes: at % 2 == 0, 1);
        }
    }

    [Fact]
    public void A_full_table_makes_room_by_dropping_idle_topics()
    {
        long now = 0;
        var topics = new ConnectionTopics(new(1), () => now);
        topics.Record("old", writes: true, 1);
        topics.Record("new", writes: true, 1);
        Assert.Equal(("old", true), (topics.Snapshot().Single().Topic, topics.IsIncomplete));
        now += 600_000;
        topics.Record("new", writes: true, 1);
        topics.Record("new", writes: true, 1);
        Assert.Equal("new", topics.Snapshot().Single().Topic);
    }

    [Fact]
    public void Closed_connections_are_bounded_and_release_their_topic_slots()
    {
        var registry = new ClientRegistry(1, TimeProvider.System, topicNameOf: _ => null);
        for (var at = 0; at < 31_000; at++)
        {
            using var connection = new RequestContext
            {
                ListenerName = "L",
                ClientHost = "::1",
                Stopping = default,
                ClientId = $"{at}",
            };
            registry.Open(connection, at);
            connection.TopicUsage!.Record("t", writes: true, 1);
            Assert.False(connection.TopicUsage.IsIncomplete);
        }

        var report = registry.Report("t", _ => true);
        Assert.InRange(report.Rows.Length, 750, 1_000);
        Assert.Contains("some are missing", Assert.Single(report.Gaps));
    }
}
