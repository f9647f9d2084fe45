using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>
/// Notices a follower that fetches the same records again and again, as it does when it cannot append them.
/// </summary>
/// <remarks>
/// The leader's copy of those records may be corrupt, so the leader then checks their segment. Watching fetch offsets
/// needs no protocol change, so it also works with Apache Kafka's followers. Each follower has its own slot, at its
/// index in the replica list.
/// </remarks>
internal sealed class RepeatedFetches
{
    /// <summary>
    /// The number of responses at the same offset after which a follower counts as stuck. Two are not enough, because a
    /// lost connection also causes a repeated fetch.
    /// </summary>
    private const int SuspectCount = 3;

    private (Offset From, int Count)[] _slots = [];

    /// <summary>Returns true once for each offset at which the follower is stuck.</summary>
    public bool NoteResponse(int[] replicas, int follower, Offset from)
    {
        var index = Array.IndexOf(replicas, follower);
        if (index < 0)
            return false;
        var slots = _slots;
        if (index >= slots.Length)
            _slots = slots = new (Offset, int)[replicas.Length];
        var isSameOffset = slots[index].From == from;
        slots[index] = (from, Count: isSameOffset ? slots[index].Count + 1 : 1);
        return slots[index].Count == SuspectCount;
    }
}
