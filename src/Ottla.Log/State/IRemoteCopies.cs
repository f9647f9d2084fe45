using Ottla.Protocol.Primitives;

namespace Ottla.Log.State;

/// <summary>Reports to local retention which records have a committed copy in remote storage.</summary>
/// <remarks>
/// Called under the log's writer lock, so that a truncation cannot outdate the result. It must not wait.
/// </remarks>
public interface IRemoteCopies
{
    /// <summary>
    /// Whether <see cref="CopiedEnd"/> counts every copy. If not, remote storage may have later records too.
    /// </summary>
    bool AreKnown(PartitionLog log);

    /// <summary>
    /// The first offset at or after <paramref name="from"/> whose record in this log has no committed copy.
    /// </summary>
    Offset CopiedEnd(PartitionLog log, Offset from);
}
