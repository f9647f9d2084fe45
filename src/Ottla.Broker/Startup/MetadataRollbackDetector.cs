using Ottla.Log.Directories;
using Ottla.Metadata.Control;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Startup;

/// <summary>The cluster metadata are older than what this broker has used before.</summary>
/// <param name="HighestProducerId">The highest ID that is known to have been issued, or -1.</param>
/// <param name="Minimum">The counters with which the metadata must continue.</param>
internal sealed record MetadataRollback(long HighestProducerId, MinimumCounters Minimum);

/// <summary>
/// Compares a broker's first metadata image with its log directories. After a restore of the metadata log or an accepted
/// loss, the controller would issue producer IDs and leader epochs again that the logs already have.
/// </summary>
/// <remarks>
/// It runs at startup, after the logs are loaded and before any partition uses them. A wrong suspicion does no harm,
/// because it only skips some IDs and epochs.
/// </remarks>
internal static class MetadataRollbackDetector
{
    /// <summary>
    /// An epoch without records leaves no trace in a log, but clients, share groups and transaction markers may know
    /// it. This many further epochs are skipped for that reason.
    /// </summary>
    private const int SkippedLeaderEpochs = 1_000;

    /// <summary>This many further IDs are skipped, because other brokers may have issued them.</summary>
    private const long SkippedProducerIds = 1_000_000;

    /// <summary>Returns null if the image is at least as new as everything in the log directories.</summary>
    public static MetadataRollback? Find(LogDirectories logs, MetadataImage image)
    {
        var seen = logs.ReadSeenMetadata();
        var hasSeenLaterMetadata = seen.Exists(earlier => earlier.EndOffset > image.Provenance.EndOffset.Value);
        var highestProducerId = seen.Select(earlier => earlier.NextProducerId - 1)
            .Concat(logs.Logs.SelectMany(ProducerIdsOf))
            .Where(id => id < MinimumCounters.ProducerIdMax - SkippedProducerIds)
            .DefaultIfEmpty(-1)
            .Max();

        List<MinimumLeaderEpoch> epochs = [];
        foreach (var hosted in logs.Logs)
        {
            var (name, number) = hosted.Partition;
            if (image.Topics.Find(name) is not { } topic || topic.Partition(number) is not { } registration)
                continue;
            var logEpoch = LatestEpochOf(hosted, registration.LeaderEpoch);
            var raisedEpoch = (long)Math.Max(logEpoch.Value, registration.LeaderEpoch.Value) + SkippedLeaderEpochs;
            var needsRaise = hasSeenLaterMetadata || logEpoch > registration.LeaderEpoch;
            if (needsRaise && raisedEpoch <= MinimumCounters.LeaderEpochMax)
                epochs.Add(new(topic.Id, number, new LeaderEpoch((int)raisedEpoch)));
        }

        var nextProducerId = image.ProducerIds.NextProducerId;
        if (!hasSeenLaterMetadata && epochs.Count == 0 && highestProducerId < nextProducerId)
            return null;
        var raisedProducerId = Math.Max(highestProducerId + 1, nextProducerId) + SkippedProducerIds;
        return new MetadataRollback(highestProducerId, new MinimumCounters(raisedProducerId, epochs));
    }

    private static long[] ProducerIdsOf(HostedLog hosted)
    {
        lock (hosted.Writer)
            return [.. hosted.Log.State.Producers.StateOrNull?.Entries.Select(entry => entry.ProducerId) ?? []];
    }

    /// <summary>The epoch checkpoint has no checksum, so an epoch above the current one is checked in the batches.</summary>
    private static LeaderEpoch LatestEpochOf(HostedLog hosted, LeaderEpoch current)
    {
        using var locked = hosted.Writer.EnterScope();
        var (log, directory) = hosted.Place;
        try
        {
            if (log.LatestEpoch > current)
                log.RepairEpochs();
            return log.LatestEpoch;
        }
        catch (IOException fault)
        {
            directory.Report(fault, $"reading the leader epochs of {log.Partition}", log);
            return LeaderEpoch.None;
        }
    }
}
