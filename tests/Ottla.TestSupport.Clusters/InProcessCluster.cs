using Ottla.Testing;

namespace Ottla.TestSupport;

/// <summary>Starts clusters in the test's process, with a timeout that suits a busy machine.</summary>
internal static class InProcessCluster
{
    public static Task<EmbeddedKafka> Start(Action<EmbeddedKafkaOptions>? configure) => Start(brokers: 1, configure);

    public static Task<EmbeddedKafka> Start(int brokers = 1, Action<EmbeddedKafkaOptions>? configure = null)
    {
        var options = new EmbeddedKafkaOptions { Brokers = brokers, Timeout = TestWait.Timeout };
        configure?.Invoke(options);
        return EmbeddedKafka.StartAsync(options);
    }
}
