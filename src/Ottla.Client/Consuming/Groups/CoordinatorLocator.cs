using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Groups;

/// <summary>The key type of FindCoordinator, with its wire values.</summary>
internal enum CoordinatorKind : sbyte
{
    Group = 0,
    Transaction = 1,
}

/// <summary>
/// Finds and caches the coordinator of a group or transactional ID, and finds it again after an error that suggests it
/// has moved.
/// </summary>
internal sealed class CoordinatorLocator(Cluster cluster, string key, CoordinatorKind kind = CoordinatorKind.Group)
{
    private const int FirstVersionWithKeys = 4;

    private volatile BrokerNode? _node;

    /// <summary>The cached coordinator, or null if it is unknown.</summary>
    public BrokerNode? Node => _node;

    /// <exception cref="BrokerException">The coordinator is not available or cannot be reached.</exception>
    public Task<Connection> Connect(CancellationToken cancellation) =>
        Connect(ConnectionPurpose.Coordination, cancellation);

    /// <param name="purpose">
    /// Selects the connection, so that an urgent request need not wait behind a pending one.
    /// </param>
    /// <exception cref="BrokerException">The coordinator is not available or cannot be reached.</exception>
    public async Task<Connection> Connect(ConnectionPurpose purpose, CancellationToken cancellation)
    {
        var node = _node ??= await Find(cancellation).ConfigureAwait(false);
        try
        {
            return await cluster.ConnectToNode(node, purpose, cancellation).ConfigureAwait(false);
        }
        catch (BrokerException)
        {
            _node = null;
            throw;
        }
    }

    /// <summary>Clears the cached coordinator if the error suggests that it has moved.</summary>
    public void InvalidateOnError(ErrorCode error)
    {
        if (
            error
            is ErrorCode.NotCoordinator
                or ErrorCode.CoordinatorNotAvailable
                or ErrorCode.NetworkException
                or ErrorCode.RequestTimedOut
        )
            _node = null;
    }

    /// <summary>
    /// Returns the message for COORDINATOR_NOT_AVAILABLE. It names the usual cause: the internal topic's replication
    /// factor exceeds the number of brokers.
    /// </summary>
    private string NotAvailableMessage()
    {
        var (keyKind, topic, replicationFactorConfig) =
            kind == CoordinatorKind.Group
                ? ("Group", "__consumer_offsets", "offsets.topic.replication.factor")
                : ("Transactional id", "__transaction_state", "transaction.state.log.replication.factor");
        var brokers = cluster.Metadata.Brokers.Count;
        var usualCause =
            brokers > 0
                ? $" (the cluster has {brokers} broker(s); it cannot be created if {replicationFactorConfig} is higher)"
                : "";
        return $"{keyKind} {key} has no coordinator: {topic} does not exist yet or has no leader" + usualCause;
    }

    /// <summary>
    /// Returns a message that names the denied group or transactional ID, which the broker's own message omits. Null
    /// for other errors.
    /// </summary>
    private string? AuthorizationErrorMessage(ErrorCode error) =>
        error switch
        {
            ErrorCode.GroupAuthorizationFailed => $"Not authorized to access group: {key}",
            ErrorCode.TransactionalIdAuthorizationFailed => $"Not authorized to access transactional id: {key}",
            _ => null,
        };

    private async Task<BrokerNode> Find(CancellationToken cancellation)
    {
        var connection = await cluster.ConnectToAny(cancellation).ConfigureAwait(false);
        var usesKeyList = connection.VersionOf(Apis.FindCoordinator) >= FirstVersionWithKeys;
        var request = new FindCoordinatorRequest { KeyType = (sbyte)kind };
        if (usesKeyList)
            request.CoordinatorKeys = [key];
        else
            request.Key = key;
        var response = await connection.SendRequest(Apis.FindCoordinator, request, cancellation).ConfigureAwait(false);
        if (!usesKeyList)
        {
            BrokerException.ThrowIf(
                response.ErrorCode,
                AuthorizationErrorMessage(response.ErrorCode) ?? response.ErrorMessage
            );
            return new BrokerNode(response.NodeId, response.Host, response.Port, Rack: null);
        }

        if (response.Coordinators.Count == 0)
            throw new BrokerException(ErrorCode.CoordinatorNotAvailable);
        var found = response.Coordinators[0];
        if (found.ErrorCode == ErrorCode.CoordinatorNotAvailable)
            throw new BrokerException(found.ErrorCode, NotAvailableMessage());
        BrokerException.ThrowIf(found.ErrorCode, AuthorizationErrorMessage(found.ErrorCode) ?? found.ErrorMessage);
        return new BrokerNode(found.NodeId, found.Host, found.Port, Rack: null);
    }
}
