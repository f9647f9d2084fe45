using Ottla.Diagnosis.Snapshots;
using Ottla.Network.Links;
using Ottla.Security.Tls;

namespace Ottla.Diagnosis.Rules;

/// <summary>The remedies for an address to which the diagnosis could not connect or log in.</summary>
internal static class ConnectionAdvice
{
    public static string ForNetwork(AddressProbe probe) =>
        probe.Error!.Failure switch
        {
            LinkFailure.UnknownName =>
                $"Check the spelling of {probe.Address.Host}, or add the name to DNS or /etc/hosts.",
            LinkFailure.Refused => $"Either nothing listens on port {probe.Address.Port}, or a firewall rejects it. "
                + "Check that the broker is running and that its listeners include this port.",
            LinkFailure.OtherProtocol => "Check the broker's listeners and listener.security.protocol.map, "
                + "and pass the client's properties with --command-config.",
            LinkFailure.TimedOut when ForLookup(probe) is { } advice => advice,
            LinkFailure.TimedOut => "Look for a firewall that drops packets, a wrong address, or a frozen broker. "
                + "A starting broker also does not respond until a majority of the controllers is up; see its log. "
                + "If this machine or the network is slow, run ottla doctor with a higher --timeout.",
            LinkFailure.Unreachable => "Check the routes, the VPN and the firewalls between this machine and the host.",
            _ => "Look for a proxy without a backend, a listener that requires TLS, or a limit on connections.",
        };

    /// <summary>Returns null unless the attempt timed out after a slow lookup of the host name.</summary>
    public static string? ForLookup(AddressProbe probe) =>
        probe is { HadSlowLookup: true, Error.Failure: LinkFailure.TimedOut }
            ? "Check this machine's name servers, or run ottla doctor with a higher --timeout."
            : null;

    /// <summary>Returns null if the failure has nothing to do with TLS or SASL.</summary>
    public static string? ForSecurity(AddressProbe probe) =>
        (probe.Error!.Failure, (probe.Error.Cause as TlsException)?.Failure) switch
        {
            (_, TlsFailure.Expired) =>
                "Replace the certificate in the broker's key store, and check the clock of this machine.",
            (_, TlsFailure.WrongHost) => "Connect by a name that the certificate lists and advertise that name, "
                + "or issue a certificate for this one.",
            (_, TlsFailure.Untrusted) => "In the file of --command-config, set ssl.truststore.location "
                + "to the certificate of the authority that signed the broker's.",
            (_, TlsFailure.NotTls) =>
                "Set security.protocol=PLAINTEXT or SASL_PLAINTEXT, or use the port of a TLS listener.",
            (LinkFailure.Tls, _) => "Check that ssl.enabled.protocols and ssl.cipher.suites overlap with the broker's, "
                + "and whether it requires a client certificate.",
            (LinkFailure.Authentication, _) when !probe.UsedSasl =>
                $"Pass a file with security.protocol={(probe.UsedTls ? "SASL_SSL" : "SASL_PLAINTEXT")}, "
                    + "sasl.mechanism and sasl.jaas.config as --command-config.",
            (LinkFailure.Authentication, _) =>
                "Check security.protocol, sasl.mechanism and the credentials in sasl.jaas.config. "
                    + "A SCRAM user needs a credential for exactly this mechanism.",
            _ when probe.Error.IsEndByPeer && probe.UsedTls =>
                "If the listener does not use TLS, set security.protocol=PLAINTEXT or SASL_PLAINTEXT. "
                    + "Otherwise check ssl.keystore.location; the broker's log has the cause.",
            _ => null,
        };
}
