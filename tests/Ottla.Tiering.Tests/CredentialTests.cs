using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ottla.Testing;
using Ottla.TestSupport.Processes;

namespace Ottla.Tiering.Tests;

/// <summary>The AWS SDK reads its credential chain from the environment, so the node runs as a process.</summary>
[Long]
public sealed class CredentialTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("credentials-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_web_identity_token_is_sent_to_STS_unless_its_certificate_is_revoked(bool isRevoked)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only OpenSSL takes the trusted certificates from SSL_CERT_FILE.");
        using var certificate = CreateCertificate();
        var revoked = new CertificateRevocationListBuilder();
        if (isRevoked)
            revoked.AddEntry(certificate);
        var list = revoked.Build(certificate, 1, certificate.NotAfter, HashAlgorithmName.SHA256);
        using var sts = new TcpListener(IPAddress.Loopback, 0);
        sts.Start();

        using var ports = new ClusterNetwork();
        var controller = $"127.0.0.1:{ports.ReservePort(1)}";
        await using var node = new NodeProcess(
            _directory,
            new Dictionary<string, string>(TieredTopic.BrokerConfigs)
            {
                ["node.id"] = "1",
                ["process.roles"] = "broker,controller",
                ["listeners"] = $"PLAINTEXT://127.0.0.1:{ports.ReservePort(1)},CONTROLLER://{controller}",
                ["controller.quorum.voters"] = $"1@{controller}",
                ["remote.log.storage.manager.class.name"] = "io.aiven.kafka.tieredstorage.RemoteStorageManager",
                ["rsm.config.storage.backend.class"] = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
                ["rsm.config.storage.s3.endpoint.url"] = $"http://127.0.0.1:{ports.ReservePort(1)}",
                ["rsm.config.storage.s3.bucket.name"] = "unused",
                ["ottla.ssl.crl.location"] = Write("crl.pem", PemEncoding.WriteString("X509 CRL", list)),
            }
        );
        var receiving = ReceivesRequest(sts, certificate);
        await node.StartOttla(
            ["dotnet", Path.Combine(AppContext.BaseDirectory, "ottla.dll")],
            ("SSL_CERT_FILE", Write("trusted.pem", certificate.ExportCertificatePem())),
            ("no_proxy", "127.0.0.1"),
            ("AWS_ENDPOINT_URL_STS", $"https://{sts.LocalEndpoint}"),
            ("AWS_REGION", "us-east-1"),
            ("AWS_ACCESS_KEY_ID", ""),
            ("AWS_WEB_IDENTITY_TOKEN_FILE", Write("token", "a-token")),
            ("AWS_ROLE_ARN", "arn:aws:iam::000000000000:role/test")
        );

        Assert.Equal(!isRevoked, await receiving.WaitAsync(TestWait.Timeout, TestContext.Current.CancellationToken));
    }

    private static async Task<bool> ReceivesRequest(TcpListener listener, X509Certificate2 certificate)
    {
        using var client = await listener.AcceptTcpClientAsync();
        await using var tls = new SslStream(client.GetStream());
        try
        {
            await tls.AuthenticateAsServerAsync(certificate);
            return await tls.ReadAsync(new byte[1]) > 0;
        }
        catch (Exception failure) when (failure is IOException or AuthenticationException)
        {
            return false;
        }
    }

    internal static X509Certificate2 CreateCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=sts", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        var now = TimeProvider.System.GetUtcNow();
        return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_directory, name);
        File.WriteAllText(path, text);
        return path;
    }
}
