namespace Ottla.Broker.Tests.Repairing;

/// <summary>
/// In every small election, the hand-overs end, the responding replicas' committed batches survive, and the order of
/// the peers decides only ties.
/// </summary>
public sealed class EnumeratedElectionTests
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void No_election_among_short_logs_goes_wrong(int batchesMax, bool withStarts) =>
        Check(batchesMax, withStarts);

    [Theory, Long]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void No_election_among_longer_logs_goes_wrong(int batchesMax, bool withStarts) =>
        Check(batchesMax, withStarts);

    [Fact, Trait("Category", "Exhaustive")]
    public void No_election_among_logs_of_up_to_four_batches_goes_wrong() => Check(batchesMax: 4, withStarts: true);

    private static void Check(int batchesMax, bool withStarts)
    {
        var count = 0L;
        foreach (var state in ElectionStates.All(batchesMax, withStarts))
        {
            count++;
            if (new HandoverSearch(state).Run() is { } violation)
                Assert.Fail(violation);
        }

        Assert.NotEqual(0, count);
        TestContext.Current.TestOutputHelper?.WriteLine($"{count:N0} states were checked.");
    }
}
