using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Metadata.Image;

/// <summary>Applies broker and controller records to a cluster image and returns the new image.</summary>
internal static class ClusterChanges
{
    public static ClusterImage Apply(ClusterImage cluster, object record)
    {
        switch (record)
        {
            case RegisterBrokerRecord r:
                return WithBroker(cluster, NewRegistration(cluster, r));

            case UnregisterBrokerRecord r:
                var unregistered = GetRegistration(cluster, r.BrokerId, r.BrokerEpoch, "unregistered");
                return cluster with { Brokers = cluster.Brokers.Remove(unregistered.Id.Value) };

            case FenceBrokerRecord r:
                var fenced = GetRegistration(cluster, r.Id, r.Epoch, "fenced");
                return WithBroker(cluster, fenced with { Fenced = true });

            case UnfenceBrokerRecord r:
                var unfenced = GetRegistration(cluster, r.Id, r.Epoch, "unfenced");
                return WithBroker(cluster, Unfence(unfenced));

            case BrokerRegistrationChangeRecord r:
                var changed = GetRegistration(cluster, r.BrokerId, r.BrokerEpoch, "changed");
                return WithBroker(cluster, ApplyChange(r.Fenced < 0 ? Unfence(changed) : changed, r));

            case RegisterControllerRecord r:
                var controller = ControllerRegistration.From(r);
                return cluster with { Controllers = cluster.Controllers.SetItem(r.ControllerId, controller) };

            case UnregisterControllerRecord r:
                return cluster with { Controllers = cluster.Controllers.Remove(r.ControllerId) };

            default:
                throw new InvariantException($"{record.GetType().Name} says nothing about a node");
        }
    }

    private static BrokerRegistration NewRegistration(ClusterImage cluster, RegisterBrokerRecord record)
    {
        var previous = cluster.Broker(new(record.BrokerId));
        var broker = BrokerRegistration.From(record);
        // A registration without a predecessor may come from a snapshot, which does not show whether it has served.
        if (previous is null)
            return broker with { Runs = BrokerRuns.None.AfterUnfencing(broker) };

        var isRestart = previous.IncarnationId != record.IncarnationId;
        broker = broker with { Runs = isRestart ? previous.Runs.AfterRestart() : previous.Runs };
        return broker.Fenced ? broker : Unfence(broker);
    }

    private static BrokerRegistration Unfence(BrokerRegistration broker) =>
        broker with
        {
            Fenced = false,
            Runs = broker.Runs.AfterUnfencing(broker),
        };

    private static BrokerRegistration ApplyChange(BrokerRegistration broker, BrokerRegistrationChangeRecord change) =>
        broker with
        {
            Fenced = ApplyFlagChange(broker.Fenced, change.Fenced),
            Runs = change.Fenced > 0 ? broker.Runs with { IsStarting = false } : broker.Runs,
            InControlledShutdown = ApplyFlagChange(broker.InControlledShutdown, change.InControlledShutdown),
            Directories =
                change.LogDirs is { } directories && directories.Count > 0 ? [.. directories] : broker.Directories,
            CordonedDirectories = change.CordonedLogDirs is { } cordoned ? [.. cordoned] : broker.CordonedDirectories,
        };

    /// <summary>In a change record, 1 sets a flag, -1 clears it, and 0 leaves it unchanged.</summary>
    private static bool ApplyFlagChange(bool current, sbyte change) => change == 0 ? current : change > 0;

    private static ClusterImage WithBroker(ClusterImage cluster, BrokerRegistration broker) =>
        cluster with
        {
            Brokers = cluster.Brokers.SetItem(broker.Id.Value, broker),
        };

    /// <summary>
    /// Returns the registration that a record refers to, and throws if there is none with that epoch. The action is
    /// used only in the error message.
    /// </summary>
    private static BrokerRegistration GetRegistration(ClusterImage cluster, int id, long epoch, string action)
    {
        if (!cluster.Brokers.TryGetValue(id, out var broker))
            throw new MalformedMessageException(
                $"The metadata log says that broker {id} is {action}, but it never registered"
            );
        return broker.Epoch.Value == epoch
            ? broker
            : throw new MalformedMessageException(
                $"The metadata log says that broker {id} of epoch {epoch} is {action}, but its epoch is {broker.Epoch}"
            );
    }
}

/// <summary>Applies credential, ACL and token records to a security image and returns the new image.</summary>
internal static class SecurityChanges
{
    public static SecurityImage Apply(SecurityImage security, object record) =>
        record switch
        {
            UserScramCredentialRecord r => security with
            {
                Scram = security.Scram.SetItem(new ScramUser(r.Mechanism, r.Name), r),
            },
            RemoveUserScramCredentialRecord r => security with
            {
                Scram = security.Scram.Remove(new ScramUser(r.Mechanism, r.Name)),
            },
            AccessControlEntryRecord r => security with { Acls = security.Acls.SetItem(r.Id, r) },
            RemoveAccessControlEntryRecord r => security with { Acls = security.Acls.Remove(r.Id) },
            DelegationTokenRecord r => security with { Tokens = security.Tokens.SetItem(r.TokenId, r) },
            RemoveDelegationTokenRecord r => security with { Tokens = security.Tokens.Remove(r.TokenId) },
            _ => throw new InvariantException($"{record.GetType().Name} says nothing about security"),
        };
}
