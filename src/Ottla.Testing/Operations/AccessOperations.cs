using Ottla.Client.Admin;
using HelperCall = Ottla.Testing.ClusterHealth.HelperCall;

namespace Ottla.Testing;

/// <summary>Creates SCRAM users and ACLs. Each operation ends when all reachable brokers apply it.</summary>
internal sealed class AccessOperations(EmbeddedCluster cluster, HelperClients clients)
{
    /// <summary>The fewest that Kafka accepts.</summary>
    private const int ScramIterations = 4096;

    public async Task CreateUsers(HelperCall call)
    {
        foreach (var (user, password) in cluster.Security.Users)
        {
            // One request per mechanism, because a request may name a user only once.
            foreach (var mechanism in Enum.GetValues<ScramMechanism>())
                await clients
                    .Admin.Scram.Alter(user, [(mechanism, ScramIterations, password)], [], call.Token)
                    .ConfigureAwait(false);
        }

        await WaitForBrokers(call).ConfigureAwait(false);
    }

    public async Task Allow(HelperCall call, string user, params (AclResourceType Type, string? Name)[] resources)
    {
        var entry = new AclEntry($"User:{user}", "*", AclOperation.All, AclPermission.Allow);
        var acls = resources
            .Where(resource => resource.Name is not null)
            .Select(r => new Acl(new(r.Type, r.Name, AclPatternType.Literal), entry));
        await clients.Admin.Acls.Create([.. acls], call.Token).ConfigureAwait(false);
        await WaitForBrokers(call).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until every reachable broker has reached the highest metadata offset among them. That offset includes the
    /// change, because the broker that forwarded the request applies the change before it responds.
    /// </summary>
    private Task WaitForBrokers(HelperCall call)
    {
        var newest = cluster
            .ReachableBrokers.Select(broker => broker.Server.Image.Provenance.EndOffset)
            .DefaultIfEmpty()
            .Max();
        return cluster.WaitForMetadata(call, image =>
            image.Provenance.EndOffset >= newest ? null : "the change has not arrived"
        );
    }
}
