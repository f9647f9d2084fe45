using Ottla.Broker.Metrics.Exposition;
using Ottla.Log.Directories;
using Ottla.Runtime.Files;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Monitoring;

/// <summary>
/// The metrics of the log directories, which match Kafka's LogManager, LogFlushStats, LogCleaner and LogCleanerManager.
/// </summary>
/// <param name="logs">The node's log directories.</param>
/// <param name="flushes">The durations of log flushes.</param>
/// <param name="unreportedAssignments">
/// Returns the number of replicas whose directory has not been reported to the controller.
/// </param>
/// <param name="time">The clock.</param>
internal sealed class LogMetrics(
    LogDirectories logs,
    Histogram flushes,
    Func<int> unreportedAssignments,
    TimeProvider time
) : IMetricSource
{
    /// <summary>
    /// Computes the quantiles of recent flush times, which are recorded in microseconds and reported in milliseconds.
    /// </summary>
    private readonly RecentSummary _flushTimeSummary = new(TimeSpan.MicrosecondsPerMillisecond);

    public IReadOnlyList<Metric> Metrics =>
        field ??= [
            Metric.Gauge(
                MBeanTypes.LogManager.Value("OfflineLogDirectoryCount"),
                "Number of offline (failed) log directories.",
                () => logs.All.Count(static directory => !directory.IsOnline)
            ),
            Metric.Gauge(
                MBeanTypes.LogManager.Value("LogDirectoryOffline"),
                "1 for each log directory that is offline.",
                samples => AddFlag(samples, static directory => !directory.IsOnline)
            ),
            Metric.Gauge(
                "ottla_log_directory_slow",
                "1 for each log directory in which a read or write has taken 100 ms or more within the last minute.",
                samples => AddFlag(samples, static directory => directory.Reads.IsSlow || directory.Writes.IsSlow)
            ),
            Metric.Counter(
                "ottla_log_directory_slow_operations_total",
                "Reads and writes that took 100 ms or more, by log directory.",
                AddSlowOperations
            ),
            Metric.Gauge(
                "ottla_log_directory_free_bytes",
                "Bytes that the broker can still use on the volume of each log directory.",
                samples => AddSpace(samples, static space => space.UsableBytes)
            ),
            Metric.Gauge(
                "ottla_log_directory_total_bytes",
                "Size of the volume of each log directory, in bytes.",
                samples => AddSpace(samples, static space => space.TotalBytes)
            ),
            Metric.Gauge(
                MBeanTypes.LogManager.Value("CordonedLogDirectoryCount"),
                "Number of cordoned log directories, which accept no new replicas.",
                () => logs.All.Count(static directory => directory.IsCordoned)
            ),
            Metric.Gauge(
                MBeanTypes.LogManager.Value("LogDirectoryCordoned"),
                "1 for each log directory that is cordoned and accepts no new replicas.",
                samples => AddFlag(samples, static directory => directory.IsCordoned)
            ),
            Metric.Gauge(
                MBeanTypes.AssignmentsManager.Value("QueuedReplicaToDirAssignments"),
                "Number of replicas whose current log directory has not yet been reported to the controller.",
                () => unreportedAssignments()
            ),
            Metric.Gauge(
                MBeanTypes.LogCleanerManager.Value("uncleanable-partitions-count"),
                "Number of partitions that the log cleaner marked as uncleanable, by log directory.",
                AddUncleanableCounts
            ),
            Metric.Gauge(
                MBeanTypes.LogCleanerManager.Value("uncleanable-bytes"),
                "Size of the partitions that the log cleaner marked as uncleanable, in bytes.",
                AddUncleanableBytes
            ),
            Metric.Gauge(
                MBeanTypes.LogCleanerManager.Value("max-dirty-percent"),
                "Percentage of uncompacted bytes in the log that most needs compaction.",
                () => logs.Cleaner.Dirtiest * 100
            ),
            Metric.Gauge(
                MBeanTypes.LogCleanerManager.Value("time-since-last-run-ms"),
                "Time since the log cleaner last checked for logs to compact, in ms.",
                () => logs.Cleaner.SinceLastLookMs
            ),
            Metric.Gauge(
                MBeanTypes.LogCleaner.Value("max-clean-time-secs"),
                "Duration of the longest compaction, in seconds.",
                () => logs.Cleaner.LongestMs / 1000.0
            ),
            Metric.Gauge(
                MBeanTypes.LogCleaner.Value("max-compaction-delay-secs"),
                "Time by which max.compaction.lag.ms was exceeded when the last compaction started, in seconds.",
                () => logs.Cleaner.Last.OverdueMs / 1000.0
            ),
            Metric.Gauge(
                MBeanTypes.LogCleaner.Value("cleaner-recopy-percent"),
                "Percentage of the bytes read by the last compaction that it had to rewrite.",
                () => logs.Cleaner.Last.RecopiedShare * 100
            ),
            Metric.Gauge(
                MBeanTypes.LogCleaner.Value("max-buffer-utilization-percent"),
                "Percentage of log.cleaner.dedupe.buffer.size that the last compaction used.",
                () => logs.Cleaner.Last.MemoryShare * 100
            ),
            Metric.Counter(MBeanTypes.Throttler.Meter("cleaner-io"), "Bytes read and written by compaction.", () =>
                logs.Cleaner.BytesMoved
            ),
            Metric.Summary(
                MBeanTypes.LogFlushStats.Timer("LogFlushRateAndTimeMs"),
                "Duration of log flushes, in ms.",
                samples =>
                {
                    var distribution = new Distribution();
                    flushes.AddTo(distribution);
                    samples.Add(_flushTimeSummary.Read(distribution, time));
                }
            ),
        ];

    private void AddFlag(ISamples samples, Func<LogDirectory, bool> isSet)
    {
        foreach (var directory in logs.All)
            samples.Add(isSet(directory) ? 1 : 0, new Label("logDirectory", directory.Path));
    }

    private void AddSlowOperations(ISamples samples)
    {
        foreach (var directory in logs.All)
        {
            samples.Add(
                directory.Reads.SlowCount,
                new Label("logDirectory", directory.Path),
                new Label("operation", "read")
            );
            samples.Add(
                directory.Writes.SlowCount,
                new Label("logDirectory", directory.Path),
                new Label("operation", "write")
            );
        }
    }

    private void AddUncleanableCounts(ISamples samples)
    {
        var uncleanable = logs.Cleaner.Uncleanable;
        foreach (var directory in logs.All)
            samples.Add(
                uncleanable.Count(partition => logs.Find(partition)?.Directory == directory),
                new Label("logDirectory", directory.Path)
            );
    }

    private void AddUncleanableBytes(ISamples samples)
    {
        var uncleanable = logs.Cleaner.Uncleanable.Select(logs.Find).OfType<HostedLog>().ToList();
        foreach (var directory in logs.All)
            samples.Add(
                uncleanable.Where(log => log.Directory == directory).Sum(static log => log.Log.SizeInBytes),
                new Label("logDirectory", directory.Path)
            );
    }

    private void AddSpace(ISamples samples, Func<VolumeSpace, long> bytesOf)
    {
        foreach (var directory in logs.All)
        {
            var bytes = bytesOf(directory.Space());

            // A negative value means that the size is unknown.
            if (bytes >= 0)
                samples.Add(bytes, new Label("logDirectory", directory.Path));
        }
    }
}
