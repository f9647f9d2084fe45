namespace Ottla.Client.Tests.Typed;

/// <summary>Gives each test a client, a group and topics of its own in a cluster that may be Ottla or Kafka.</summary>
public abstract class SharedClusterTests(ITestCluster cluster) : IAsyncDisposable
{
    private readonly CancellationTokenSource _timeout = new(4 * TestWait.Timeout);

    protected KafkaClient Kafka =>
        field ??= new(
            new KafkaClientOptions
            {
                BootstrapServers = cluster.BootstrapServers,
                Consumer =
                {
                    HeartbeatInterval = TimeSpan.FromMilliseconds(100),
                    FetchMaxWait = TimeSpan.FromMilliseconds(20),
                    AutoCommitInterval = TimeSpan.FromMilliseconds(200),
                },
                Properties = { ["retry.backoff.ms"] = "10" },
            }
        );

    protected string Group { get; } = $"group-{Guid.NewGuid():N}";

    protected CancellationToken Token => _timeout.Token;

    protected ITestCluster Cluster => cluster;

    public async ValueTask DisposeAsync()
    {
        await Kafka.DisposeAsync();
        _timeout.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>
    /// Creates a topic and distributes the values round-robin over its partitions with a custom partitioner.
    /// </summary>
    protected async Task<string> Topic(int partitions, params string[] values)
    {
        var topic = $"topic-{Guid.NewGuid():N}";
        await Kafka.Admin.CreateTopicAsync(topic, partitions, cancellationToken: Token);
        await using var producer = Kafka.CreateProducer<int, string>(options =>
            options.Partitioner = (message, count) => message.Key % count
        );
        foreach (var (index, value) in values.Index())
            await producer.EnqueueAsync(new(topic, index, value) { HasKey = false }, Token);
        await producer.FlushAsync(Token);
        return topic;
    }
}
