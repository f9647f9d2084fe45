using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.Security.Jaas;
using Ottla.Testing;

namespace Ottla.TestSupport;

/// <summary>An embedded cluster or a running process, with a low-level admin client.</summary>
/// <param name="config">Client properties, under the names that Kafka's Java client uses.</param>
/// <param name="embedded">Null for a cluster in another process.</param>
internal class AdministeredCluster(Dictionary<string, string> config, EmbeddedKafka? embedded) : IAsyncDisposable
{
    private static readonly OsTransport Transport = new();

    public static NetworkPlatform Platform => new(Transport, TimeProvider.System, new Random(1));

    public EmbeddedKafka Kafka => embedded!;

    public string Servers => config["bootstrap.servers"];

    public AdminClient Admin => field ??= new(Options, Platform);

    public ClientOptions Options =>
        ClientOptions.From(new ClientSettings(config)) with
        {
            ClientId = "test",
            RetryBackoffMs = 5,
        };

    /// <summary>Returns a user's client properties, under the names that Kafka's Java client uses.</summary>
    public static Dictionary<string, string> PropertiesOf(EmbeddedKafka kafka, string user, bool usesScram = true)
    {
        var properties = kafka.GetClientConfig(user);
        if (!properties.Remove("sasl.username") || !properties.Remove("sasl.password", out var password))
            return properties;

        var module = usesScram ? JaasModule.Scram : JaasModule.Plain;
        properties["sasl.jaas.config"] = JaasModule.Format(module, ("username", user), ("password", password));
        if (usesScram)
        {
            properties["sasl.mechanism"] = "SCRAM-SHA-512";
            properties["basic.auth.user.info"] = $"{user}:{password}";
        }

        return properties;
    }

    public async Task<long> OffsetAt(TopicPartition partition, long time) =>
        (await Admin.ListOffsets(new Dictionary<TopicPartition, long> { [partition] = time }))[partition].Offset.Value;

    /// <summary>Returns the start and end offsets, as START-END.</summary>
    public async Task<string> Range(string topic, int partition = 0) =>
        $"{await OffsetAt(new(topic, partition), -2)}-{await OffsetAt(new(topic, partition), -1)}";

    public async Task<string?> Config(string topic, string name)
    {
        var described = await Admin.DescribeConfigs([new(ConfigResourceType.Topic, topic)], [name]);
        return described[0].Entries.SingleOrDefault()?.Value;
    }

    /// <summary>Sets a config, or deletes it if the value is null. An empty topic means the brokers' default.</summary>
    public async Task<Result> AlterConfig(string topic, string name, string? value, AdminClient? client = null)
    {
        var change = new ConfigChange(name, value is null ? ConfigOperation.Delete : ConfigOperation.Set, value);
        var resource = new ConfigResource(topic == "" ? ConfigResourceType.Broker : ConfigResourceType.Topic, topic);
        var changes = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>> { [resource] = [change] };
        return (await (client ?? Admin).AlterConfigs(changes))[0];
    }

    public virtual async ValueTask DisposeAsync()
    {
        Admin.Dispose();
        if (embedded is not null)
            await embedded.DisposeAsync();
    }
}
