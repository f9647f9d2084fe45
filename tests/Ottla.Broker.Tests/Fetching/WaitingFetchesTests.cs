using Ottla.Broker.Fetching;
using Ottla.Broker.Net;

namespace Ottla.Broker.Tests.Fetching;

public sealed class WaitingFetchesTests
{
    private const int Partitions = 100;

    private readonly WaitingFetches _waiting = new(Ledgers.OfHeap(64 << 20));

    [Fact]
    public void A_host_that_takes_all_that_it_can_leaves_room_for_another_host_and_for_followers()
    {
        using var greedy = ContextOf("10.0.0.1");
        using var other = ContextOf("10.0.0.2");
        var admitted = AdmitAll(greedy);

        Assert.InRange(admitted.Count, 100, 167);
        Assert.NotNull(_waiting.TryAdmit(Partitions, other));
        greedy.IsInterBroker = true;
        Assert.NotNull(_waiting.TryAdmit(1_000_000, greedy));
    }

    [Fact]
    public void Released_memory_admits_as_many_fetches_again()
    {
        using var client = ContextOf("10.0.0.1");
        var admitted = AdmitAll(client);

        admitted.ForEach(admission => admission.Release());

        Assert.Equal(admitted.Count, AdmitAll(client).Count);
    }

    private static RequestContext ContextOf(string host) =>
        new()
        {
            ListenerName = "PLAINTEXT",
            ClientHost = host,
            Stopping = CancellationToken.None,
        };

    private List<WaitingFetches.Admission> AdmitAll(RequestContext client)
    {
        List<WaitingFetches.Admission> admitted = [];
        while (admitted.Count < 1_000 && _waiting.TryAdmit(Partitions, client) is { } admission)
            admitted.Add(admission);
        return admitted;
    }
}
