using Ottla.Configuration.Settings;
using Ottla.Log.Compaction;
using Ottla.Metadata.Image;
using Ottla.Runtime;

namespace Ottla.Broker.Configs;

/// <summary>
/// The broker's current settings: its static configs, overridden by the cluster-wide and per-broker dynamic configs
/// (KIP-226).
/// </summary>
/// <remarks>Replaced as a whole by the loop that applies metadata; read from any thread.</remarks>
internal sealed class DynamicSettings(BrokerSettings initial)
{
    private volatile BrokerSettings _current = initial;

    /// <summary>Raised with the new settings, on the loop that applies metadata.</summary>
    public event Action<BrokerSettings>? Changed;

    public BrokerSettings Current => _current;

    /// <summary>The log cleaner's options, limited by the memory budget.</summary>
    public static CleanerOptions GetCleanerOptions(BrokerSettings settings, MemoryBudget memory) =>
        new()
        {
            Threads = Math.Min(settings.Log.CleanerThreads, memory.CleanerThreads),
            BackoffMs = settings.Log.CleanerBackoffMs,
            DedupeBufferBytes = Math.Min(settings.Log.CleanerDedupeBufferBytes, memory.CleanerKeyBytes),
            LoadFactor = settings.Log.CleanerIoBufferLoadFactor,
            IoBufferBytes = Math.Min(settings.Log.CleanerIoBufferBytes, memory.CleanerIoBytes),
            BytesPerSecondMax = settings.Log.CleanerIoMaxBytesPerSecond,
        };

    public void Apply(MetadataImage image)
    {
        _current = _current.WithDynamic(
            image.Configs.Of(ConfigResource.DefaultBroker),
            image.Configs.Of(ConfigResource.Broker(_current.NodeId))
        );
        Changed?.Invoke(_current);
    }
}
