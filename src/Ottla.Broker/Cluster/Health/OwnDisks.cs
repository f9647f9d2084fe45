using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>The health of this node's log directories and metadata log. Part of the <see cref="FailureDetector"/>.</summary>
internal sealed class OwnDisks
{
    private readonly Dictionary<Uuid, LatencyTracker> _directories = [];

    public LatencyTracker MetadataLog { get; } = new(LatencyLimits.MetadataLog);

    public IReadOnlyList<DiskReport> Reports { get; private set; } = [];

    public void Observe(HealthSamples samples)
    {
        MetadataLog.Observe(samples.MetadataLog with { Bytes = samples.Directories.Sum(directory => directory.Writes.Bytes) });
        Reports = [.. samples.Directories.Select(Observe)];
    }

    public void Reset()
    {
        MetadataLog.Reset();
        _directories.Clear();
        Reports = [];
    }

    private DiskReport Observe(DirectorySample sample)
    {
        if (!_directories.TryGetValue(sample.Id, out var tracker)) _directories[sample.Id] = tracker = new(LatencyLimits.LogDirectory);
        tracker.Observe(sample.Writes);
        return new(sample.Id, sample.Path, tracker.Level, tracker.IsHung, tracker.LatencyMs ?? -1);
    }
}
