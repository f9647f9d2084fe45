using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.TestSupport.Processes;

namespace Ottla.Mirroring.Tests;

/// <summary>
/// Six processes: a source with TLS, SASL and ACLs, and a destination that has the source's password in a file.
/// </summary>
internal sealed class KafkaClusters : IAsyncDisposable
{
    public const string Password = "secret-of-the-mirror";

    private const string Module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    private const string SmallJvm = "-XX:TieredStopAtLevel=1";

    public static readonly string[] OttlaCommand = BuiltProgram.OttlaCommand;

    private readonly string _directory = Directory.CreateTempSubdirectory("mirroring-").FullName;

    public KafkaClusters()
    {
        WriteCertificate();
        File.WriteAllText(PathOf("secrets"), $"password={Password}");
        (Source, SourceServers) = Nodes(
            "source",
            "SASL_SSL",
            new()
            {
                ["sasl.enabled.mechanisms"] = "PLAIN",
                ["listener.name.client.plain.sasl.jaas.config"] =
                    $"{Module} user_app=\"app\" user_mirror=\"{Password}\";",
                ["ssl.keystore.type"] = "PEM",
                ["ssl.keystore.location"] = PathOf("key.pem"),
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:ANONYMOUS;User:app",
                ["log.cleaner.backoff.ms"] = "500",
            }
        );
        (Destination, DestinationServers) = Nodes(
            "destination",
            "PLAINTEXT",
            new()
            {
                ["config.providers"] = "file",
                ["config.providers.file.class"] = "org.apache.kafka.common.config.provider.FileConfigProvider",
                ["config.providers.file.param.allowed.paths"] = _directory,
            }
        );
        Write("app", Login("app", "app"));
        Write("mirror", Login("mirror", $"${{file:{PathOf("secrets")}:password}}"));
        Write("moved", new() { ["bootstrap.servers"] = DestinationServers });
    }

    public NodeProcess[] Source { get; }

    public NodeProcess[] Destination { get; }

    public string SourceServers { get; }

    public string DestinationServers { get; }

    public static Task StartKafka(NodeProcess node) =>
        node.StartKafka(("KAFKA_HEAP_OPTS", "-Xmx512m"), ("KAFKA_OPTS", SmallJvm));

    public static Task StartOttla(NodeProcess node) => node.StartOttla(OttlaCommand);

    public static async Task<string> OutputOf(ChildProcess process)
    {
        await using (process)
        {
            await process.Process.WaitForExitAsync().WaitAsync(4 * TestWait.Timeout);
            return process.Output;
        }
    }

    public string PathOf(string name) => Path.Combine(_directory, name);

    public AdminClient ConnectToSource(string user = "app", string password = "app") =>
        new(ClientOptions.From(new ClientSettings(Login(user, password))), TestCluster.Platform);

    public Task<string> Mirror(params string[] arguments) =>
        OutputOf(new([.. OttlaCommand, "mirror", "--bootstrap-server", DestinationServers, .. arguments]));

    public ChildProcess Java(string mode, string properties, params string[] arguments)
    {
        var jars = Directory
            .GetFiles(NodeProcess.KafkaHome, "*.jar", SearchOption.AllDirectories)
            .OrderDescending(StringComparer.Ordinal);
        var source = Path.Combine(AppContext.BaseDirectory, "Applications.java");
        return new([
            "java",
            SmallJvm,
            "-cp",
            string.Join(Path.PathSeparator, jars),
            source,
            mode,
            PathOf(properties),
            .. arguments,
        ]);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Source.Concat(Destination))
            await node.Kill();
        Directory.Delete(_directory, recursive: true);
    }

    private Dictionary<string, string> Login(string user, string password) =>
        new()
        {
            ["bootstrap.servers"] = SourceServers,
            ["security.protocol"] = "SASL_SSL",
            ["sasl.mechanism"] = "PLAIN",
            ["sasl.jaas.config"] = $"{Module} username=\"{user}\" password=\"{password}\";",
            ["ssl.truststore.type"] = "PEM",
            ["ssl.truststore.location"] = PathOf("trust.pem"),
        };

    private void Write(string name, Dictionary<string, string> properties) =>
        File.WriteAllLines(PathOf(name), properties.Select(property => $"{property.Key}={property.Value}"));

    private void WriteCertificate()
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=source", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        File.WriteAllText(PathOf("trust.pem"), certificate.ExportCertificatePem());
        File.WriteAllLines(PathOf("key.pem"), [key.ExportPkcs8PrivateKeyPem(), certificate.ExportCertificatePem()]);
    }

    private (NodeProcess[] Nodes, string Servers) Nodes(
        string name,
        string protocol,
        Dictionary<string, string> extraConfigs
    )
    {
        var nodes = Enumerable
            .Range(1, 3)
            .Select(id => (Id: id, Client: Address(), Broker: Address(), Controller: Address()))
            .ToList();
        var processes = nodes.Select(node => new NodeProcess(
            PathOf($"{name}-{node.Id}"),
            new Dictionary<string, string>(extraConfigs)
            {
                ["node.id"] = $"{node.Id}",
                ["process.roles"] = "broker,controller",
                ["listeners"] = $"CLIENT://{node.Client},PLAINTEXT://{node.Broker},CONTROLLER://{node.Controller}",
                ["listener.security.protocol.map"] = $"CLIENT:{protocol},PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
                ["controller.quorum.voters"] = string.Join(
                    ',',
                    nodes.Select(voter => $"{voter.Id}@{voter.Controller}")
                ),
                ["initial.broker.registration.timeout.ms"] = "180000",
                ["min.insync.replicas"] = "2",
                ["offsets.topic.num.partitions"] = "3",
                ["transaction.state.log.num.partitions"] = "3",
                ["group.initial.rebalance.delay.ms"] = "0",
            }
        ));
        return ([.. processes], string.Join(',', nodes.Select(node => node.Client)));

        static string Address() => $"127.0.0.1:{ReservedPort.Next()}";
    }
}
