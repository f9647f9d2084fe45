using Ottla.Client;
using Ottla.Network;

namespace Ottla.Histories;

/// <summary>
/// The environment that clients run in and checkers report to: a simulated cluster, or one of real processes.
/// </summary>
/// <remarks>
/// Its thread pool has one thread, so clients share their histories without locks. Nothing may block, and socket
/// operations continue on the pool.
/// </remarks>
internal interface ITestEnvironment
{
    /// <summary>The run's seeded random generator.</summary>
    Random Random { get; }

    /// <summary>False if the cluster lacks the consumer group protocol and transaction version 2.</summary>
    bool HasKafka4Protocols => true;

    /// <summary>A size limit for a reader's fetches. Small limits make them end at every kind of batch.</summary>
    int NextFetchBytes() => Random.GetItems([1, 200, 1_000, 20_000, 1 << 20], 1)[0];

    Task Delay(long ms);

    /// <summary>Pauses a client that has nothing to write. The environment may lengthen or shorten the pause.</summary>
    Task Pause(long ms) => Delay(ms);

    /// <summary>Records an event that may help to explain a violation.</summary>
    /// <param name="kind">The kind of event, as a constant.</param>
    /// <param name="number">A size or a count.</param>
    void AddToTrace(string kind, string actor, string target = "", long number = 0);

    /// <summary>The first violation ends the run, and later ones are ignored.</summary>
    void ReportViolation(string violation);

    /// <summary>Creates the options and platform of a client on its own machine.</summary>
    (ClientOptions Options, NetworkPlatform Platform) Client(string name);
}
