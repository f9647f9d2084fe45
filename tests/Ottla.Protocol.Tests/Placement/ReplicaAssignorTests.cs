using Ottla.Protocol.Placement;

namespace Ottla.Protocol.Tests.Placement;

public sealed class ReplicaAssignorTests
{
    [Fact]
    public void What_is_even_stays()
    {
        int[][] present = [[1, 2], [2, 3], [3, 1]];
        Assert.Equal(present, ReplicaAssignor.Rebalance(present, Brokers(1, 2, 3), 2));
    }

    [Fact]
    public void Who_comes_gets_a_fair_share_and_who_goes_keeps_nothing()
    {
        int[][] present = [[1, 2], [2, 1], [1, 2], [2, 1], [1, 2], [2, 1]];
        Judge(present, Brokers(1, 2, 3), 2, mostMoved: 4);
        Judge(present, Brokers(1, 3), 2, mostMoved: 6);
        Judge(present, Brokers(1, 2, 3, 4), 1, mostMoved: 3);
        Judge(present, Brokers(1, 2, 3), 3, mostMoved: 6);
    }

    [Fact]
    public void A_partition_has_no_two_replicas_in_a_rack_while_there_are_others()
    {
        PlacementBroker[] places = [new(1, "a"), new(2, "a"), new(3, "b"), new(4, "b")];
        var planned = ReplicaAssignor.Rebalance([[1, 2], [1, 2], [1, 2], [1, 2]], places, 3);
        Assert.All(planned, replicas => Assert.Equal(2, replicas.Select(id => places[id - 1].Rack).Distinct().Count()));
    }

    [Fact]
    public void However_it_was_the_brokers_differ_by_one_replica_and_one_leader_at_most()
    {
        var random = new Random(7);
        for (var run = 0; run < 300; run++)
        {
            var ids = Enumerable.Range(1, random.Next(1, 8)).ToArray();
            int[] Replicas() => [.. ids.Concat([8, 9]).OrderBy(_ => random.Next()).Take(random.Next(1, ids.Length + 1))];
            var present = Enumerable.Range(0, random.Next(1, 30)).Select(_ => Replicas()).ToArray();
            Judge(present, Brokers(ids), random.Next(1, ids.Length + 1), int.MaxValue);
        }
    }

    [Fact]
    public void Rebalancing_separates_replicas_that_share_a_rack()
    {
        PlacementBroker[] brokers = [new(1, "a"), new(2, "a"), new(3, "b"), new(4, "b")];
        Assert.All(ReplicaAssignor.Rebalance([[1, 2], [3, 4]], brokers, 2), replicas => Assert.Single(replicas, id => id > 2));
    }

    [Fact]
    public void New_partitions_cover_all_racks_and_the_brokers_of_a_rack_differ_by_one_replica_at_most()
    {
        var random = new Random(7);
        for (var run = 0; run < 2000; run++)
        {
            var rackCount = random.Next(1, 5);
            var brokers = Enumerable.Range(0, random.Next(1, 10)).Select(id => new PlacementBroker(id, $"{random.Next(rackCount)}")).ToArray();
            var racks = brokers.ToLookup(broker => broker.Rack);
            var factor = random.Next(1, Math.Min(brokers.Length, 4) + 1);
            var placed = ReplicaAssignor.Assign(brokers, random.Next(1, 60), factor, random);
            Assert.All(placed, replicas => Assert.Equal(
                (factor, Math.Min(factor, racks.Count)), (replicas.Distinct().Count(), replicas.Select(id => brokers[id].Rack).Distinct().Count())));
            Assert.InRange(Spread(brokers, placed.Select(replicas => replicas[0])), 0, 1);
            Assert.All(racks, rack => Assert.InRange(Spread(rack, placed.SelectMany(replicas => replicas)), 0, 1));
        }

        static int Spread(IEnumerable<PlacementBroker> brokers, IEnumerable<int> ids)
        {
            var counts = brokers.Select(broker => ids.Count(id => id == broker.Id)).ToList();
            return counts.Max() - counts.Min();
        }
    }

    private static PlacementBroker[] Brokers(params int[] ids) => [.. ids.Select(id => new PlacementBroker(id, null))];

    private static void Judge(int[][] present, PlacementBroker[] places, int factor, int mostMoved)
    {
        var planned = ReplicaAssignor.Rebalance(present, places, factor);
        Assert.Equal(present.Length, planned.Count);
        Assert.All(planned, replicas => Assert.Equal((factor, factor), (replicas.Length, replicas.Distinct().Count())));
        AssertEven(planned.SelectMany(replicas => replicas));
        AssertEven(planned.Select(replicas => replicas[0]));
        Assert.True(planned.Zip(present).Sum(pair => pair.First.Except(pair.Second).Count()) <= mostMoved, "more moves than it takes");

        void AssertEven(IEnumerable<int> entries)
        {
            var counts = places.Select(place => entries.Count(id => id == place.Id)).ToList();
            Assert.InRange(counts.Max() - counts.Min(), 0, 1);
        }
    }
}
