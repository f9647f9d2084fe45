using Ottla.Protocol.Primitives;

namespace Ottla.Registry.Store;

/// <summary>`_schemas-0` cannot be read or written now. A retry may succeed.</summary>
/// <param name="message">Why, without a period.</param>
/// <param name="mayHaveWritten">The records of a write can still be committed.</param>
public sealed class StoreException(string message, bool mayHaveWritten = false) : Exception(message)
{
    public bool MayHaveWritten => mayHaveWritten;
}

/// <summary>Committed batches of `_schemas-0`.</summary>
/// <param name="TopicId">Zero if the topic does not exist.</param>
/// <param name="Batches">
/// Whole batches. The first can start before the requested offset. The reader may keep this memory.
/// </param>
/// <param name="Next">Where to continue. It is below the requested offset if the log is shorter than that.</param>
/// <param name="HighWatermark">The end of what was committed at the time of the read.</param>
public sealed record TopicChunk(Uuid TopicId, ReadOnlyMemory<byte> Batches, long Next, long HighWatermark);

/// <summary>Whether `_schemas-0` exists, and whether this node leads it.</summary>
public enum TopicPlace
{
    Missing,
    LedHere,
    LedElsewhere,
}

/// <summary>
/// The registry's access to the partition `_schemas-0`. Thread-safe; every method can throw
/// <see cref="StoreException"/>.
/// </summary>
public interface ISchemaTopic
{
    const string Name = "_schemas";

    TopicPlace Place { get; }

    /// <summary>The largest batch that the topic accepts.</summary>
    int BatchBytesMax { get; }

    Task Create(CancellationToken cancellation);

    /// <summary>Reads this node's log, if it is the leader. It may block on the disk.</summary>
    TopicChunk Read(long from);

    /// <summary>
    /// Confirms that this node was still the partition's leader at the time of the call. A leader that was paused or
    /// cut off may not know that it has been replaced, and would report a newer schema as missing.
    /// </summary>
    Task ConfirmLeadership(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// Checks that the topic is also missing on the other brokers, since this node's metadata can be old.
    /// </summary>
    Task ConfirmMissing(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// Sends the message that makes a remote leader run <see cref="ConfirmLeadership"/>. It is separate from
    /// <see cref="SendToLeader"/>, because the leader waits for its followers before it replies, and that must not
    /// delay other messages.
    /// </summary>
    Task<ReadOnlyMemory<byte>> SendConfirmation(byte[] message, CancellationToken cancellation) =>
        SendToLeader(message, isWrite: false, cancellation);

    /// <summary>
    /// Appends one batch and waits until it is committed, if this node is the leader and the log ends exactly at the
    /// given offset.
    /// </summary>
    Task Append(Uuid topicId, long logEnd, ReadOnlyMemory<byte> batch, CancellationToken cancellation);

    /// <summary>
    /// Returns why the registry must not write, for example because another registry uses the same topic. Returns null
    /// if writing is allowed.
    /// </summary>
    Task<string?> WhyReadOnly(CancellationToken cancellation);

    /// <summary>Sends a message to the registry of the leader, and returns its reply.</summary>
    /// <param name="message">The message.</param>
    /// <param name="isWrite">Reads have a connection of their own, so that they do not wait behind writes.</param>
    /// <param name="cancellation">Ends the wait.</param>
    Task<ReadOnlyMemory<byte>> SendToLeader(byte[] message, bool isWrite, CancellationToken cancellation);
}
