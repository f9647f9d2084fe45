using System.Globalization;
using Ottla.Client.Admin;

namespace Ottla.RecordSets.Erasing;

/// <summary>When a topic's configs make compaction remove a key that has got a tombstone.</summary>
/// <param name="Values">When the older records are gone from the disks. Null if there is no deadline.</param>
/// <param name="Tombstone">When the tombstone, which has the key, is gone too. Null if there is no deadline.</param>
public sealed record RemovalDeadlines(DateTimeOffset? Values, DateTimeOffset? Tombstone)
{
    /// <summary>Allows for the cleaner's pause between two checks, and for its work.</summary>
    private const int CleanerAllowanceMs = 5 * 60_000;

    /// <summary>An Ottla broker's journal keeps its copy of a record for an hour at most.</summary>
    private const int JournalMs = (60 * 60_000) + CleanerAllowanceMs;

    public static bool IsCompacted(ConfigDescription topic) =>
        Read(topic, "cleanup.policy")?.Split(',', StringSplitOptions.TrimEntries).Contains("compact") == true;

    /// <remarks>
    /// The tombstone's segment is rolled within `max.compaction.lag.ms`. Its newest record must then reach
    /// `min.compaction.lag.ms`. A replaced segment stays on the disk for `file.delete.delay.ms`.
    /// </remarks>
    public static RemovalDeadlines Of(ConfigDescription topic, DateTimeOffset writtenAt)
    {
        var compactionMs = ReadMs("max.compaction.lag.ms") + ReadMs("min.compaction.lag.ms") + CleanerAllowanceMs;
        var valuesMs = compactionMs + ReadMs("file.delete.delay.ms");
        var tombstoneMs = valuesMs + ReadMs("delete.retention.ms") + compactionMs;
        return new RemovalDeadlines(After(Math.Max(valuesMs, JournalMs)), After(Math.Max(tombstoneMs, JournalMs)));

        // A double, because "never" is the largest long.
        double ReadMs(string name) =>
            long.TryParse(Read(topic, name), CultureInfo.InvariantCulture, out var ms) ? ms : double.PositiveInfinity;

        DateTimeOffset? After(double ms) =>
            ms < (DateTimeOffset.MaxValue - writtenAt).TotalMilliseconds - 1 ? writtenAt.AddMilliseconds(ms) : null;
    }

    private static string? Read(ConfigDescription topic, string name) =>
        topic.Entries.FirstOrDefault(entry => entry.Name == name)?.Value;
}
