using Ottla.Testing;
using Ottla.TestSupport.Clients;

namespace Ottla.Client.Tests.Typed;

/// <summary>Gives each test a broker of its own, and a client whose log it can read.</summary>
public abstract class OwnClusterTests : IAsyncLifetime
{
    /// <summary>Longer than any test may take, so that only the test ends such a delay.</summary>
    protected static TimeSpan Forever => 10 * TestWait.Timeout;

    protected EmbeddedKafka Broker { get; private set; } = null!;

    protected KafkaClient Kafka { get; private set; } = null!;

    protected RecordedLogs Logs { get; } = new();

    protected CancellationTokenSource Stop { get; } = new(2 * TestWait.Timeout);

    public async ValueTask InitializeAsync()
    {
        Broker = await EmbeddedKafka.StartAsync(options =>
        {
            options.Timeout = TestWait.Timeout;
            options.Config["auto.create.topics.enable"] = "false";
            options.Config["group.share.min.record.lock.duration.ms"] = "1000";
        });
        Kafka = NewClient(_ => { });
    }

    public async ValueTask DisposeAsync()
    {
        await Kafka.DisposeAsync();
        await Broker.DisposeAsync();
        Stop.Dispose();
        GC.SuppressFinalize(this);
    }

    protected static string[] Numbers(int count) => [.. Enumerable.Range(0, count).Select(number => $"{number}")];

    protected KafkaClient NewClient(Action<KafkaClientOptions> configure)
    {
        var options = new KafkaClientOptions { BootstrapServers = Broker.BootstrapServers };
        options.Consumer.FetchMaxWait = options.Consumer.AutoCommitInterval = TimeSpan.FromMilliseconds(20);
        options.Consumer.HeartbeatInterval = TimeSpan.FromMilliseconds(100);
        configure(options);
        return new KafkaClient(options, Logs);
    }

    protected async Task<long> Committed() => (await Kafka.Admin.GetCommittedOffsetsAsync("g")).Values.Sum();
}
