using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ottla.Security;

namespace Ottla.Bench.Cores;

/// <summary>A certificate for 127.0.0.1, as configs for a broker and as the trust of its clients.</summary>
internal sealed class SelfSignedTls
{
    private readonly string _certificate;
    private readonly string _privateKey;

    public SelfSignedTls()
    {
        using var key = RSA.Create(keySizeInBits: 2_048);
        var request = new CertificateRequest("CN=127.0.0.1", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        var now = DateTimeOffset.UtcNow;
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));

        // A value in a properties file must be on one line.
        _certificate = certificate.ExportCertificatePem().ReplaceLineEndings(" ");
        _privateKey = key.ExportPkcs8PrivateKeyPem().ReplaceLineEndings(" ");
    }

    /// <summary>They turn the listener PLAINTEXT into one with TLS.</summary>
    public (string Name, string Value)[] BrokerConfigs =>
        [
            ("listener.security.protocol.map", "PLAINTEXT:SSL,CONTROLLER:PLAINTEXT"),
            ("inter.broker.listener.name", "PLAINTEXT"),
            ("ssl.keystore.type", "PEM"),
            ("ssl.keystore.key", _privateKey),
            ("ssl.keystore.certificate.chain", _certificate),
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.certificates", _certificate),
        ];

    public ClientSecurity? ClientSecurity
    {
        get
        {
            Dictionary<string, string> configs = new()
            {
                ["bootstrap.servers"] = "127.0.0.1:9092",
                ["security.protocol"] = "SSL",
                ["ssl.truststore.type"] = "PEM",
                ["ssl.truststore.certificates"] = _certificate,
            };
            return Client.ClientOptions.From(new Client.Settings.ClientSettings(configs)).Security;
        }
    }
}
