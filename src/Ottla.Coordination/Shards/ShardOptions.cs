using Ottla.Runtime.Platform;

namespace Ottla.Broker.Coordination.Shards;

/// <summary>What the shards of one coordinator have in common.</summary>
/// <param name="Topic">Whose partitions they are.</param>
/// <param name="Keys">What they coordinate, for messages: "groups".</param>
/// <param name="CommitTimeoutMs">How long an answer waits until its records are on all replicas that count.</param>
/// <param name="LingerMs">How long an append waits for more to go with it; not above 0: as long as what has come already takes.</param>
/// <param name="Garbage">Hears how much was read.</param>
internal sealed record ShardOptions(string Topic, string Keys, int CommitTimeoutMs, int LingerMs = -1, LoadingGarbage? Garbage = null)
{
    /// <summary>Some 50 MB of records taken apart.</summary>
    private const int RecordsMax = 50_000;

    /// <summary>Collects what the reading of large logs leaves behind, a moment after the last of them.</summary>
    public static LoadingGarbage NewGarbage(TimeProvider time) => new(time, ProcessMemory.GiveBackIfOwnProcess, RecordsMax, TimeSpan.FromSeconds(2));
}
