using Microsoft.Extensions.Logging;
using Ottla.Network;
using Ottla.Runtime.Network;

namespace Ottla.Client;

/// <summary>
/// The options, transport, logger and timeouts that the producers and consumers of one <see cref="KafkaClient"/> share.
/// </summary>
/// <param name="Unregister">Called with a producer or consumer once it is closed.</param>
internal sealed record ClientContext(
    ClientOptions Options,
    ITransport Transport,
    ILogger Log,
    TimeSpan CloseTimeout,
    Action<IAsyncDisposable> Unregister
)
{
    /// <summary>
    /// How long a consume loop (the application's loop over a consumer's records) waits for its final offset commit. It
    /// can be short, because closing the consumer commits again.
    /// </summary>
    private static readonly TimeSpan LoopCommitTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Adds up the time spent waiting for brokers during a shutdown, so that all closing producers and consumers share
    /// one timeout.
    /// </summary>
    public required ShutdownBudget Shutdown { get; init; }

    public required ClientPlatform Platform { get; init; }

    public TimeProvider Time => Platform.Time;

    public TimeSpan CloseTimeLeft => Shutdown.RemainingOf(CloseTimeout);

    /// <summary>
    /// The time left for a consume loop's final commit. During a shutdown, the loops of all consumers share one
    /// timeout.
    /// </summary>
    public TimeSpan LoopCommitTimeLeft => Shutdown.RemainingOf(LoopCommitTimeout);

    public NetworkPlatform NewPlatform() => new(Transport, Time, Platform.NewRandom());

    public TimeoutSource CreateTimeoutSource(TimeSpan timeout, CancellationToken cancellationToken) =>
        new(timeout, Time, cancellationToken);
}
