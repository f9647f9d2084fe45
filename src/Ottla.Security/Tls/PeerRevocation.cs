using System.Net.Security;
using Ottla.Runtime.Network;
using Ottla.Security.Settings;

namespace Ottla.Security.Tls;

/// <summary>
/// Closes an open TLS connection once a certificate in its peer's chain is revoked. The connection calls
/// <see cref="ThrowIfRevoked"/> when it reads or writes, possibly from two threads at once.
/// </summary>
internal sealed class PeerRevocation(RevokedCertificates revoked, IByteStream connection)
{
    private CertificateId[] _chain = [];
    private IReadOnlySet<CertificateId>? _checked;

    /// <summary>Wraps a handshake's validation, to remember the peer's chain.</summary>
    public RemoteCertificateValidationCallback WithChainCapture(RemoteCertificateValidationCallback validate) =>
        (sender, peer, chain, errors) =>
        {
            _chain = [.. chain?.ChainElements.Select(element => CertificateId.Of(element.Certificate)) ?? []];
            return validate(sender, peer, chain, errors);
        };

    /// <exception cref="ConnectionLostException">The peer is revoked, and the connection was closed.</exception>
    public void ThrowIfRevoked()
    {
        var current = revoked.Current;
        // Skip the lookup while the set of revoked certificates is the same object as at the last check.
        if (current == _checked)
            return;
        if (current.Overlaps(_chain))
        {
            connection.Close();
            throw new ConnectionLostException("The peer's certificate was revoked");
        }

        _checked = current;
    }
}
