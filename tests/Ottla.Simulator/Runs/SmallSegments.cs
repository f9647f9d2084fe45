using Ottla.Broker.Cluster;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Histories;

namespace Ottla.Simulator.Runs;

/// <summary>
/// Gives topics segments of a few batches. The cleaner cannot merge all of them, so it leaves gaps at their starts and
/// ends, as in a log that is months old.
/// </summary>
internal sealed class SmallSegments(ITestEnvironment environment)
{
    private const string Config = "internal.segment.bytes";

    /// <summary>A segment must hold the largest batch, which in a coordinator's topic has many records.</summary>
    private const int InternalTopicBytes = 3_000;

    /// <summary>A share snapshot is one record with all ranges of its in-flight window.</summary>
    private const int ShareStateBytes = 20_000;

    private const int RetryMs = 1_000;

    /// <summary>For a topic whose batches have up to about 200 bytes.</summary>
    public static readonly (string Name, string? Value) TopicConfig = (Config, "400");

    /// <summary>
    /// Waits until a coordinator has created the topic, whose creation does not allow such a small size.
    /// </summary>
    public async Task ApplyToInternalTopic(string topic)
    {
        var (options, platform) = environment.Client($"resizes-{topic}");
        using var admin = new AdminClient(options, platform);
        var bytes = topic == TopicNames.ShareGroupState ? ShareStateBytes : InternalTopicBytes;
        var changes = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
        {
            [new(ConfigResourceType.Topic, topic)] = [new(Config, ConfigOperation.Set, $"{bytes}")],
        };
        while (true)
        {
            await environment.Delay(RetryMs).ConfigureAwait(false);
            try
            {
                (await admin.AlterConfigs(changes).ConfigureAwait(false))[0].ThrowIfFailed();
                return;
            }
            catch (BrokerException refused)
            {
                environment.AddToTrace("cannot resize", "admin", $"{topic}: {refused.Message}");
            }
        }
    }
}
