namespace Ottla.Mirroring.Model;

/// <summary>Offsets that the source deleted before they were copied, from the first up to the one after the last.</summary>
internal sealed record Gap(int Partition, long From, long To);

/// <summary>What every next leader and coordinator must know about a topic. It is stored as JSON in a topic config.</summary>
/// <param name="Mirror">The mirror's name.</param>
/// <param name="SourceId">The topic ID at the source, or the zero ID if the source has none.</param>
/// <param name="Partitions">How many partitions are ready to be copied; 0 until they have their start offsets.</param>
/// <param name="SyncedMs">No tombstone or marker that is still needed was written at the source before this time.</param>
/// <param name="IsPaused">Nothing is fetched.</param>
/// <param name="Gaps">The latest gaps that the operator has accepted.</param>
/// <param name="Stops">The partitions that can never continue.</param>
/// <param name="PromotedEnds">The end offsets that were copied, by partition. Null before a promotion.</param>
internal sealed record TopicState(
    string Mirror, string SourceId, int Partitions = 0, long SyncedMs = 0, bool IsPaused = false, Gap[]? Gaps = null,
    Dictionary<int, StopKind>? Stops = null, long[]? PromotedEnds = null)
{
    /// <summary>A config value has at most 32,767 characters. These three limits keep the state below that.</summary>
    public const int GapsMax = 100, StopsMax = 400, PromotedEndsMax = 1_000;
}
