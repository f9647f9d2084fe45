using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;

namespace Ottla.Console.Clusters;

/// <param name="Outage">Null unless the controller quorum is known to be down.</param>
/// <param name="AgeMs">The time since the quorum was last seen working; null if this console never saw it work.</param>
internal sealed record QuorumResponse(QuorumOutage? Outage, long? AgeMs);

/// <summary>
/// Detects a lost controller quorum. Brokers then keep serving their last metadata, which the pages must not show as
/// current.
/// </summary>
/// <remarks>It is thread-safe. It checks only on request, and at most once a second for all viewers.</remarks>
internal sealed class QuorumOutageMonitor(ConsoleCluster cluster, ConsoleOptions options)
{
    private readonly CachedRequest<QuorumResponse> _cache = new(options.Platform.Time);
    private volatile QuorumOutage? _outage;
    private long? _lastWorking;

    /// <summary>The result of the latest check.</summary>
    public QuorumOutage? Outage => _outage;

    public Task<QuorumResponse> Describe(HttpRequest request, CancellationToken cancellation) =>
        _cache.Get(Check, cancellation);

    private async Task<QuorumResponse> Check()
    {
        if (!await cluster.IsAllowedOnCluster(AclOperation.Describe).ConfigureAwait(false))
        {
            // A user who may not describe the quorum is never shown an outage.
            _outage = null;
            return new QuorumResponse(Outage: null, AgeMs: null);
        }
        var time = options.Platform.Time;
        var started = time.GetTimestamp();
        var check = new QuorumCheck(
            options.Platform with
            {
                Security = options.Connection?.Security,
            },
            CancellationToken.None
        );
        var outage = await check.FindOutage(options.BootstrapServers(), trustsLeader: true).ConfigureAwait(false);
        _outage = outage;
        if (outage is null)
            _lastWorking = started;
        return new QuorumResponse(
            outage,
            _lastWorking is { } last ? (long)time.GetElapsedTime(last).TotalMilliseconds : null
        );
    }
}
