namespace Ottla.Broker.Coordination.Shards;

/// <summary>What a step is about: it says which steps may share an append (<see cref="AppendBatch"/>).</summary>
/// <param name="Key">A group's id or a transactional one; null for all of them.</param>
/// <param name="Member">Who of the key speaks, where the step can be decided without what the others have changed for themselves alone
/// (<see cref="Decision.IsOfMemberAlone"/>); else null.</param>
internal readonly record struct Subject(string? Key, string? Member = null)
{
    public static Subject All => new(null);
}
