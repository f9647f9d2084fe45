using Ottla.Log.Appending;

namespace Ottla.Broker.Tests.Fetching;

/// <summary>When the response to a fetch comes. No test passes by a timeout unless it advances the clock.</summary>
public sealed class FetchWaitTests
{
    private static readonly FetchConfigs Tuned = new() { MinBytes = 10_000, PartitionMaxBytes = 10_000 };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_backlog_is_served_at_once_although_whole_batches_stay_below_the_minimum(bool isFollower)
    {
        var client = new FetchingClient(Tuned with { IsFollower = isFollower });
        client.Append(partition: 0, valueBytes: 3_000, batches: 5);

        var fetch = client.Send();

        Assert.True(fetch.IsCompleted);
        Assert.Equal(new[] { 3, 0 }, await client.Receive(fetch));
        Assert.False(client.Send().IsCompleted);
    }

    [Fact]
    public async Task A_batch_that_does_not_fit_ends_the_wait_of_a_fetch_that_has_records()
    {
        var client = new FetchingClient(Tuned);
        client.Append(partition: 0, valueBytes: 100);
        var fetch = client.Send();
        Assert.False(fetch.IsCompleted);

        client.Append(partition: 1, valueBytes: 15_000);

        Assert.Equal(new[] { 1, 0 }, await client.Receive(fetch));
    }

    [Fact]
    public async Task A_roll_ends_the_wait_for_more_records_of_that_segment()
    {
        var client = new FetchingClient(Tuned with { SegmentBytes = 4_000 });
        client.Append(partition: 0, valueBytes: 3_000);
        var fetch = client.Send();
        Assert.False(fetch.IsCompleted);

        client.Append(partition: 0, valueBytes: 3_000);

        Assert.Equal(new[] { 1, 0 }, await client.Receive(fetch));
    }

    [Fact]
    public async Task The_end_of_a_closed_segment_completes_only_a_fetch_that_has_records()
    {
        var client = new FetchingClient(Tuned);
        client.Append(partition: 0, valueBytes: 100);
        SegmentRolling.Roll(client.Readings[0].Partition.Log!.State, baseOffset: 1);

        Assert.Equal(new[] { 1, 0 }, await client.Receive(client.Send()));
        Assert.False(client.Send().IsCompleted);
    }

    [Fact]
    public async Task A_first_batch_above_the_limit_is_still_sent_after_a_wait()
    {
        var client = new FetchingClient(Tuned with { MinBytes = 20_000 });
        client.Append(partition: 0, valueBytes: 15_000);
        client.Append(partition: 1, valueBytes: 100);
        var fetch = client.Send();
        Assert.False(fetch.IsCompleted);

        client.Time.Advance(Tuned.WaitMs);

        Assert.Equal(new[] { 1, 1 }, await client.Receive(fetch));
    }

    [Fact]
    public async Task A_throttled_follower_waits_only_until_the_throttle_allows_more()
    {
        var client = new FetchingClient(Tuned with { IsFollower = true, Rate = 10_000 });
        client.Append(partition: 0, valueBytes: 3_000, batches: 100);

        while (client.Time.ElapsedMs < 20_000)
        {
            var fetch = client.Send();
            var isWaiting = !fetch.IsCompleted;
            if (isWaiting)
                client.Time.Advance(500);
            Assert.Equal(isWaiting, (await client.Receive(fetch))[0] == 0);
        }

        // The budget starts with a second's worth, and the last response may overdraw it.
        Assert.InRange(client.Readings[0].ReceivedBytes, 190_000, 220_000);
    }

    [Fact]
    public async Task Records_that_a_throttle_has_counted_before_a_wait_are_sent_and_counted_once()
    {
        var client = new FetchingClient(Tuned with { IsFollower = true, Rate = 100 });
        client.Append(partition: 0, valueBytes: 800);
        var fetch = client.Send();
        client.Time.Advance(Tuned.WaitMs);
        Assert.Equal(new[] { 1, 0 }, await client.Receive(fetch));

        client.Append(partition: 0, valueBytes: 3_000, batches: 5);
        client.Time.Advance(3_000);

        Assert.True(client.Send().IsCompleted);
    }
}
