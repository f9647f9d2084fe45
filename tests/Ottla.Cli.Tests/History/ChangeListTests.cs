using Ottla.Diagnosis.History;
using Ottla.Protocol.Extensions;

namespace Ottla.Cli.Tests.History;

public sealed class ChangeListTests
{
    [Fact]
    public void A_lagging_broker_does_not_make_its_user_the_author_of_an_earlier_change()
    {
        var rows = Merge(
            [
                Committed(ChangeAction.Created, 10, 11),
                Committed(ChangeAction.Deleted, 20, 21),
                Request("alice", ChangeAction.Created, 10, 11),
            ],
            [
                Committed(ChangeAction.Created, 5, 15),
                Committed(ChangeAction.Deleted, 15, 22),
                Request("bob", ChangeAction.Deleted, 5, 22),
            ]
        );

        Assert.Equal(["created alice", "deleted bob"], rows);
    }

    [Fact]
    public void Equal_changes_at_different_offsets_stay_apart_and_concurrent_requests_are_all_named()
    {
        var rows = Merge(
            [Committed(ChangeAction.Deleted, 10, 11), Committed(ChangeAction.Deleted, 20, 21)],
            [
                Request("alice", ChangeAction.Deleted, 19, 21),
                Request("bob", ChangeAction.Deleted, 20, 22),
                Request("eve", ChangeAction.Deleted, 30, 30),
            ]
        );

        Assert.Equal(["deleted ", "deleted alice or bob", "DeleteTopics without a recorded effect eve"], rows);
    }

    [Theory]
    [InlineData("shop.orders-v2", "shop")]
    [InlineData("__consumer_offsets", "__consumer")]
    [InlineData("orders", "orders")]
    public void A_prefix_ends_at_the_first_separator(string topic, string prefix) =>
        Assert.Equal(prefix, DiskForecast.PrefixOf(topic));

    [Fact]
    public void A_disk_is_full_when_its_growth_has_used_its_free_bytes()
    {
        var samples = Enumerable
            .Range(0, 4)
            .Select(day => new HistoryBody.Sample
            {
                TimeMs = day * TimeSpan.MillisecondsPerDay,
                Disks = [new() { TotalBytes = 1_000, FreeBytes = 330 - (10 * day) }],
            });

        var disk = Assert.Single(DiskForecast.OfDisks([new BrokerHistory(1, new() { Samples = [.. samples] })]));

        Assert.Equal(30, disk.DaysUntilFull!.Value, precision: 6);
    }

    private static IEnumerable<string> Merge(params List<HistoryBody.Change>[] brokers) =>
        ChangeRow
            .ListOf([.. brokers.Select((changes, broker) => new BrokerHistory(broker, new() { Changes = changes }))])
            .Select(row => $"{row.Change} {row.Principal}");

    private static HistoryBody.Change Committed(ChangeAction action, long from, long to) =>
        new()
        {
            TimeMs = to,
            Kind = ChangeKind.Topic,
            Action = action,
            MetadataFrom = from,
            MetadataTo = to,
        };

    private static HistoryBody.Change Request(string user, ChangeAction action, long from, long to)
    {
        var request = Committed(action, from, to);
        (request.Source, request.Setting, request.By) = (
            ChangeSource.Requested,
            "DeleteTopics",
            new() { Principal = user }
        );
        return request;
    }
}
