using Ottla.Log.Checkpoints;
using Ottla.Log.Directories;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.ReplicaComparison;

/// <summary>The facts about a replica's log that decide whether it is better than another one.</summary>
/// <param name="ConfirmedStart">
/// The offset below which records are known to have been deleted on purpose. It is below the log start offset if the
/// first segments may have been lost instead.
/// </param>
/// <param name="LastEpoch">
/// The leader epoch of the last batch, or None for an empty log. An epoch without records does not count.
/// </param>
/// <param name="FormerEnd">
/// If the log has a lost end, the offset that it once reached, or <see cref="LostEnd.Unknown"/>. Otherwise zero.
/// </param>
internal sealed record LogSummary(
    Offset ConfirmedStart,
    Offset End,
    LeaderEpoch LastEpoch,
    Offset HighWatermark,
    Offset FormerEnd
)
{
    /// <summary>Logs that differ further back than this many epochs count as equal up to the first of them.</summary>
    public const int EpochsMax = 32;

    /// <summary>
    /// The last leader epochs that have records. A log whose records were all deleted has the epoch at its end, if it
    /// still knows it.
    /// </summary>
    public IReadOnlyList<EpochStart> Epochs { get; init; } = [];

    /// <summary>
    /// The offset below which a leader has deleted the records. Zero if the replica's broker does not report it.
    /// </summary>
    public Offset PublishedStart { get; init; }

    public bool HasLostEnd => FormerEnd > Offset.Zero;

    public bool IsEmpty => LastEpoch == LeaderEpoch.None;

    public bool WasEmptiedOnPurpose => End > Offset.Zero && ConfirmedStart == End;

    /// <summary>The latest epoch of this log's history, even if it is empty. None if that is unknown.</summary>
    public LeaderEpoch KnownEpoch => IsEmpty && Epochs is [.., var last] ? last.Epoch : LastEpoch;

    /// <summary>Where the committed records end that this log has, or has deleted on purpose.</summary>
    public Offset CommittedEnd => IsEmpty ? ConfirmedStart : HighWatermark;

    public string Description => IsEmpty ? $"is empty at offset {End}" : $"ends at offset {End} in epoch {LastEpoch}";

    /// <summary>Returns where the records of this epoch and all earlier ones end.</summary>
    public EpochEnd EndOf(LeaderEpoch requested)
    {
        var found = requested;
        foreach (var (epoch, start) in Epochs)
        {
            if (epoch > requested)
                return new(found, start);
            found = epoch;
        }

        return new(found, End);
    }

    /// <summary>
    /// Returns the offset from which two logs differ, or at which the shorter of them ends. They are equal as far as
    /// both have their latest common epoch (KIP-279).
    /// </summary>
    public Offset CommonEndWith(LogSummary other)
    {
        if (Epochs.Count == 0 || other.Epochs.Count == 0)
            return Offset.Min(End, other.End);

        var candidate = Epochs[^1].Epoch;
        while (true)
        {
            var (ours, theirs) = (EndOf(candidate), other.EndOf(candidate));
            if (ours.Epoch == theirs.Epoch)
                return Offset.Min(ours.End, theirs.End);
            candidate = ours.Epoch < theirs.Epoch ? ours.Epoch : theirs.Epoch;
        }
    }
}

/// <summary>Where a leader epoch ends in a log.</summary>
/// <param name="Epoch">The log's latest epoch that is not above the requested one.</param>
internal readonly record struct EpochEnd(LeaderEpoch Epoch, Offset End);
