using Ottla.Configuration.Settings;
using Ottla.Log.Compaction;
using Ottla.Metadata.Image;
using Ottla.Runtime;

namespace Ottla.Broker.Configs;

/// <summary>The broker's settings as of now: what it was started with under the dynamic configs of the cluster and its own
/// (KIP-226).</summary>
/// <remarks>Replaced as a whole by the loop that applies metadata; read from any thread.</remarks>
internal sealed class DynamicSettings(BrokerSettings atStart)
{
    private volatile BrokerSettings _current = atStart;

    /// <summary>Raised by that loop, with the new ones.</summary>
    public event Action<BrokerSettings>? Changed;

    public BrokerSettings Current => _current;

    /// <summary>What the cleaners obey of them.</summary>
    public static CleanerOptions OfCleaner(BrokerSettings settings, MemoryBudget memory) => new()
    {
        Threads = settings.Log.CleanerThreads,
        BackoffMs = settings.Log.CleanerBackoffMs,
        DedupeBufferBytes = Math.Min(settings.Log.CleanerDedupeBufferBytes, memory.CleanerKeyBytes),
        LoadFactor = settings.Log.CleanerIoBufferLoadFactor,
        IoBufferBytes = Math.Min(settings.Log.CleanerIoBufferBytes, memory.CleanerIoBytes),
        BytesPerSecondMax = settings.Log.CleanerIoMaxBytesPerSecond,
    };

    public void Apply(MetadataImage image)
    {
        _current = _current.WithDynamic(image.Configs.Of(ConfigResource.DefaultBroker), image.Configs.Of(ConfigResource.Broker(_current.NodeId)));
        Changed?.Invoke(_current);
    }
}
