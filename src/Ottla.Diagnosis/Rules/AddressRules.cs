using System.Net;
using Ottla.Client.Settings;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Network;
using static Ottla.Diagnosis.Findings.Phrases;

namespace Ottla.Diagnosis.Rules;

/// <summary>Finds bootstrap and advertised addresses that cannot work, and certificates that expire.</summary>
internal sealed class AddressRules(ClusterSnapshot cluster)
{
    private const string UnreachableBrokerEffect =
        "Clients reach the bootstrap address, and then time out when they need this broker.";

    private static readonly TimeSpan _certificateWarningPeriod = TimeSpan.FromDays(30);

    /// <summary>A bootstrap address that fails is only a warning if another one responds.</summary>
    public static IEnumerable<Finding> CheckBootstrapAddresses(
        AddressProbe[] probes,
        DateTimeOffset? clientCertificateExpiry,
        DateTimeOffset now
    )
    {
        if (CheckCertificateExpiry("the client certificate", clientCertificateExpiry, now) is { } expiring)
            yield return expiring;

        var anyResponds = probes.Any(probe => probe.Error is null);
        foreach (var probe in probes)
        {
            if (probe.Error is null)
            {
                yield return Finding.Ok("bootstrap", $"{probe.Address} responds as a Kafka broker");
                continue;
            }

            yield return new Finding(anyResponds ? Severity.Warning : Severity.Failure, "bootstrap", probe.Error.Text)
            {
                Effect = anyResponds
                    ? "Clients use the other bootstrap addresses."
                    : "Clients with these settings cannot connect, and nothing else was checked.",
                Remedy = ConnectionAdvice.ForSecurity(probe) ?? ConnectionAdvice.ForNetwork(probe),
            };
        }
    }

    public static Finding MissingMetadataFinding(NodeAddress address, string error) =>
        new(Severity.Failure, "no-metadata", $"{address} accepts connections, but returned no metadata")
        {
            Effect = "Clients cannot find the brokers, and nothing else was checked.",
            Cause = Sentence(error),
            Remedy = "Check that this is a broker's listener and not a controller's, and read the node's log.",
        };

    public IEnumerable<Finding> Find()
    {
        var brokers = cluster.Brokers.Values;
        var byAddress = brokers
            .GroupBy(broker => broker.Node.Address)
            .Select(sharing => CheckAdvertisedAddress([.. sharing]));
        var findings = byAddress.Concat(brokers.Select(CheckBrokerCertificate)).OfType<Finding>().ToList();
        if (findings.Count == 0 && cluster.FencedBrokers.Count == 0 && brokers.All(broker => broker.IsReachable))
            findings.Add(
                Finding.Ok(
                    "brokers",
                    $"{brokers.Count} broker(s) of cluster {cluster.Metadata.ClusterId}, "
                        + "all reachable at their advertised addresses"
                )
            );
        return findings;
    }

    private static Finding? CheckCertificateExpiry(string name, DateTimeOffset? expiry, DateTimeOffset now)
    {
        if (expiry is null || expiry - now >= _certificateWarningPeriod)
            return null;

        var hasExpired = expiry <= now;
        return new Finding(
            hasExpired ? Severity.Failure : Severity.Warning,
            "certificate-expiry",
            $"{name} {(hasExpired ? "expired" : "expires")} on {expiry:yyyy-MM-dd}"
        )
        {
            Effect = "New TLS connections fail from that day on.",
            Remedy = "Replace the certificate in the key store.",
        };
    }

    private static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    private Finding? CheckBrokerCertificate(BrokerSnapshot broker)
    {
        var finding = CheckCertificateExpiry(
            $"the certificate of broker {broker.Id}",
            broker.Probe?.CertificateExpiry,
            DateTimeOffset.FromUnixTimeMilliseconds(cluster.NowMs)
        );
        return finding is null ? null : finding with { Subjects = [Subject.Broker(broker.Id)] };
    }

    /// <summary>
    /// Checks one advertised address, given all brokers that advertise it. Returns null if it is fine.
    /// </summary>
    private Finding? CheckAdvertisedAddress(BrokerSnapshot[] brokers)
    {
        if (brokers is [var broker])
            return CheckReachable(broker) ?? CheckLoopback(broker);

        return new Finding(
            Severity.Failure,
            "advertised-address",
            $"{Named("broker", brokers.Select(one => one.Id))} advertise the same address, {brokers[0].Node.Address}"
        )
        {
            Subjects = [.. brokers.Select(one => Subject.Broker(one.Id))],
            Effect = "Clients send requests to the wrong broker, and keep getting NOT_LEADER_OR_FOLLOWER.",
            Remedy =
                "Give each broker its own host or port in advertised.listeners, also behind a load balancer, "
                + "and restart it.",
        };
    }

    private static Finding? CheckReachable(BrokerSnapshot broker)
    {
        if (broker.Probe is not { Error: { } error } probe)
            return null;

        var defaultRemedy =
            $"Broker {broker.Id} may be down, blocked by a firewall, or advertise a wrong address. "
            + "If it responds on its own machine and no firewall is in between, "
            + "set its advertised.listeners to a host and port "
            + "that clients can reach, and restart it. "
            + "In containers and clouds, this differs from the listen address.";
        return new Finding(
            Severity.Failure,
            "advertised-address",
            $"broker {broker.Id} advertises {probe.Address}, which this machine cannot reach: {error.Text}"
        )
        {
            Subjects = [Subject.Broker(broker.Id)],
            Effect = UnreachableBrokerEffect,
            Remedy = ConnectionAdvice.ForSecurity(probe) ?? ConnectionAdvice.ForLookup(probe) ?? defaultRemedy,
        };
    }

    /// <summary>
    /// A loopback address works on the broker's machine, which hides the mistake from whoever tests it there.
    /// </summary>
    private Finding? CheckLoopback(BrokerSnapshot broker)
    {
        var bootstrapHosts = BootstrapServers.Parse(cluster.Commands.BootstrapServers).Select(address => address.Host);

        // A development cluster that uses loopback addresses throughout gets no warning.
        var expectsRemoteClients =
            !bootstrapHosts.Any(IsLoopback) || cluster.Brokers.Values.Any(other => !IsLoopback(other.Node.Host));
        if (!IsLoopback(broker.Node.Host) || !expectsRemoteClients)
            return null;

        return new Finding(
            Severity.Warning,
            "advertised-loopback",
            $"broker {broker.Id} advertises {broker.Node.Address}, "
                + "a loopback address that works only on its own machine"
        )
        {
            Subjects = [Subject.Broker(broker.Id)],
            Effect = "Clients on other machines or in other containers reach the bootstrap address, and then time out.",
            Remedy =
                $"Set advertised.listeners of broker {broker.Id} to a host that all clients can reach, and restart it.",
        };
    }
}
