using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Controllers;

/// <summary>
/// Selects the controller to which this broker sends its heartbeats. Normally that is the known quorum leader. A broker
/// learns of a new leader through its metadata log, so while that log is stalled (for example on a hung disk), the
/// heartbeats try each registered controller in turn.
/// </summary>
/// <remarks>Any thread. Other requests are not redirected, because not all of them can be repeated safely.</remarks>
internal sealed class ControllerSearch
{
    private readonly Lock _gate = new();
    private readonly ActiveController _knownLeader;
    private readonly BrokerId _self;
    private readonly string _listener;

    public ControllerSearch(ActiveController known, BrokerId self, string listener)
    {
        (_knownLeader, _self, _listener) = (known, self, listener);
        Candidate = new() { SharesVersionsWith = known };
        known.Changed += ResetToKnownLeader;
    }

    /// <summary>The controller that receives the heartbeats now.</summary>
    public ActiveController Candidate { get; }

    /// <summary>Moves <see cref="Candidate"/> to the next registered controller other than this node.</summary>
    public void TryNext(ClusterImage cluster)
    {
        var candidates = new List<ActiveControllerLocation>();
        foreach (var controller in cluster.Controllers.Values)
        {
            var endpoint = controller.Endpoint(_listener);
            if (controller.Id == _self || endpoint is null)
                continue;

            // A candidate is only a guess at the quorum leader, so it has no leader epoch.
            candidates.Add(
                new ActiveControllerLocation(
                    controller.Id,
                    LeaderEpoch.None,
                    new(endpoint.Host, endpoint.Port),
                    IsSelf: false
                )
            );
        }
        if (candidates.Count == 0)
            return;
        lock (_gate)
        {
            // If the current candidate is not in the list, its index is -1 and the search starts with the first one.
            var currentIndex = candidates.FindIndex(candidate => candidate.Id == Candidate.Current?.Id);
            Candidate.Set(candidates[(currentIndex + 1) % candidates.Count]);
        }
    }

    public void ResetToKnownLeader()
    {
        lock (_gate)
            Candidate.Set(_knownLeader.Current);
    }
}
