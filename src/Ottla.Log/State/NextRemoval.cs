namespace Ottla.Log.State;

/// <summary>The earliest delete horizon in the compacted part of a log that has a `max.compaction.lag.ms`.</summary>
/// <param name="CleanedUpTo">
/// Where that part ended. If it ends elsewhere now, a compaction has run without noting its horizons, for example under
/// Apache Kafka or before the config was set.
/// </param>
/// <param name="HorizonMs"><see cref="long.MaxValue"/> if that part has nothing to remove.</param>
internal sealed record NextRemoval(long CleanedUpTo, long HorizonMs);
