using Ottla.Broker.Net;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Security.Authorization;
using static Ottla.Broker.Access.Rules;

namespace Ottla.Broker.Access;

/// <summary>
/// Which rights each API needs, as in Apache Kafka. A node with an authorizer does not start if an API that it serves
/// has no rule.
/// </summary>
/// <remarks>
/// A broker checks a request that it forwards, and the controller checks it again for the same principal and address.
/// Without an authorizer, endpoints are not wrapped and cost nothing.
/// </remarks>
internal static class AccessRules
{
    /// <summary>Null if no rule is declared.</summary>
    public static AccessRule? Of(ApiKey key, bool atController)
    {
        // On a broker listener, Envelope carries Ottla's own admin requests, such as imports and mirror commands.
        if (key == ApiKey.Envelope && !atController)
            return ImportAccess.OfEnvelope();
        if (IsInterNodeApi(key, atController))
            return OnCluster(Operation.ClusterAction);
        return TopicAccess.Of(key)
            ?? GroupAccess.Of(key)
            ?? TransactionAccess.Of(key)
            ?? ClusterAccess.Of(key, atController)
            ?? TokenAccess.Of(key)
            ?? ShareAccess.Of(key)
            ?? StreamsAccess.Of(key);
    }

    /// <summary>Wraps each endpoint (the handler of one API) so that its access rule runs first.</summary>
    public static Endpoints Guard(IEnumerable<Endpoint> endpoints, bool hasAuthorizer, bool atController)
    {
        var guarded = endpoints.Select(endpoint => GuardEndpoint(endpoint, hasAuthorizer, atController));

        if (atController)
            return new(guarded);

        // A broker serves Envelope only for Ottla's own admin requests, and does not list it in ApiVersions.
        return new(guarded, unlisted: ApiKey.Envelope, withArenas: [ApiKey.Produce, ApiKey.Fetch, ApiKey.OffsetCommit]);
    }

    private static Endpoint GuardEndpoint(Endpoint endpoint, bool hasAuthorizer, bool atController)
    {
        // The delegation token APIs restrict their callers even on a node without an authorizer.
        if (!hasAuthorizer && !TokenAccess.Covers(endpoint.Key))
            return endpoint;

        var rule = hasAuthorizer ? Of(endpoint.Key, atController) : TokenAccess.Of(endpoint.Key);
        var waitsForAclsToLoad = !IsInterNodeApi(endpoint.Key, atController) && endpoint.Key != ApiKey.ApiVersions;
        return new GuardedEndpoint(
            endpoint,
            rule ?? throw new InvariantException($"{endpoint.Key} has no access rule"),
            waitsForAclsToLoad
        );
    }

    private static bool IsInterNodeApi(ApiKey key, bool atController) =>
        (atController && key == ApiKey.Fetch)
        || key
            is ApiKey.Vote
                or ApiKey.BeginQuorumEpoch
                or ApiKey.EndQuorumEpoch
                or ApiKey.FetchSnapshot
                or ApiKey.UpdateRaftVoter
                or ApiKey.Envelope
                or ApiKey.AlterPartition
                or ApiKey.BrokerRegistration
                or ApiKey.BrokerHeartbeat
                or ApiKey.ControllerRegistration
                or ApiKey.AllocateProducerIds
                or ApiKey.AssignReplicasToDirs;

    /// <summary>An endpoint whose requests pass through an access rule.</summary>
    /// <param name="waitsForAclsToLoad">
    /// Whether a request waits until a starting node has loaded all ACLs from the metadata log. Requests between nodes
    /// must not wait, because the node needs these requests to catch up with that log.
    /// </param>
    private sealed class GuardedEndpoint(Endpoint endpoint, AccessRule rule, bool waitsForAclsToLoad)
        : Endpoint(endpoint.Key, endpoint.Versions)
    {
        public override void Read(ref MessageReader body, RequestContext context) => endpoint.Read(ref body, context);

        public override ValueTask<HandlerResult> Run(RequestContext context)
        {
            // Authorizer.Loaded completes once all ACLs are known. A super user needs none, and so does not wait.
            if (
                waitsForAclsToLoad
                && context is { Authorizer.Loaded: { IsCompleted: false } loaded, Access.IsSuperUser: false }
            )
                return RunAfterAclsLoaded(loaded, context);

            return rule(endpoint, context);
        }

        public override IMessage? Refuse(RequestContext context, ErrorCode error) => endpoint.Refuse(context, error);

        private async ValueTask<HandlerResult> RunAfterAclsLoaded(Task loaded, RequestContext context)
        {
            await loaded.WaitAsync(context.RequestAborted).ConfigureAwait(false);
            return await rule(endpoint, context).ConfigureAwait(false);
        }
    }
}
