using Microsoft.Extensions.Logging;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.Importing;
using Ottla.ClusterCopy.Mirroring.Model;
using Ottla.Configuration.Effective;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime;
using Ottla.Schemas.Remote;
using Ottla.Security.Settings;

namespace Ottla.ClusterCopy.Mirroring;

/// <summary>
/// The end offset of a mirrored log, with the source cluster's leader epoch and the timestamp of the last batch. The
/// epoch and the timestamp are -1 if unknown.
/// </summary>
public readonly record struct LogTail(Offset End, LeaderEpoch SourceEpoch, long TimestampMs);

/// <summary>A partition that this broker leads, for one leader epoch. Thread-safe.</summary>
public interface IMirrorReplica
{
    /// <summary>False once the epoch has ended.</summary>
    bool IsLeader { get; }

    Offset LogStart { get; }

    Offset HighWatermark { get; }

    Offset LastStableOffset { get; }

    /// <summary>
    /// Estimates the local bytes from the log start offset up to an offset, without reading the disk.
    /// </summary>
    long BytesBefore(Offset offset);

    /// <summary>Reads from the disk where copying continues. Returns null if the log cannot be read.</summary>
    LogTail? ReadTail();

    /// <summary>
    /// Appends the source's batches at their original offsets. It writes to the disk, and modifies the batches in the
    /// chunk's memory.
    /// </summary>
    /// <param name="sourceEpoch">The source's leader epoch of the last batch.</param>
    /// <param name="committed">Completes when the batches are replicated.</param>
    ImportResult Append(ImportChunk chunk, LeaderEpoch sourceEpoch, out Task<ErrorCode> committed);

    /// <summary>Moves the log start offset, at most to the high watermark.</summary>
    void AdvanceLogStart(Offset start);
}

/// <summary>
/// The broker services that mirrors use. A mirror copies topics from another cluster (the source) into this cluster
/// (the destination).
/// </summary>
public sealed class MirrorHost
{
    /// <summary>Brokers accept offset commits with this client ID only for topics that a mirror still fills.</summary>
    public const string ClientId = "ottla-mirror";

    /// <summary>This broker's node ID.</summary>
    public required int BrokerId { get; init; }

    public required string ClusterId { get; init; }

    /// <summary>
    /// Returns a snapshot of the mirrors and their topics in this broker's metadata. It is the same object until the
    /// metadata changes.
    /// </summary>
    public required Func<MirrorView> CurrentView { get; init; }

    /// <summary>Returns the local replica of a topic's partition, or null if this broker is not its leader.</summary>
    public required Func<MirroredTopic, int, IMirrorReplica?> FindLeaderReplica { get; init; }

    /// <summary>A new client of this cluster, with the broker's own credentials.</summary>
    public required Func<AdminClient> ConnectToDestination { get; init; }

    /// <summary>
    /// A tagged field that proves that a mirror sent a request. Such a change of offsets is not written to the audit
    /// log, and only such a request may add partitions to a mirrored topic.
    /// </summary>
    public required UnknownTag BrokerProof { get; init; }

    public required Func<RegistryClient> Registry { get; init; }

    /// <summary>Whether applications can register schemas through this broker.</summary>
    public required bool ServesRegistry { get; init; }

    /// <summary>This broker's `allow.everyone.if.no.acl.found`.</summary>
    public required bool AllowsEveryoneWithoutAcls { get; init; }

    public required Func<short> DefaultReplicationFactor { get; init; }

    /// <summary>Returns this broker's config, which has the defaults of topic configs.</summary>
    public required Func<EffectiveConfig> CurrentConfig { get; init; }

    /// <summary>The network platform, without the broker's credentials.</summary>
    public required NetworkPlatform Platform { get; init; }

    /// <summary>Bounds the fetch responses of all mirrors.</summary>
    public required FetcherMemory FetcherMemory { get; init; }

    public required SecurityEnvironment Security { get; init; }

    /// <summary>Resolves the references in a value with the broker's config providers. Null if that fails.</summary>
    public required Func<string, string?> ResolveConfigReferences { get; init; }

    public required ILogger Log { get; init; }

    public TimeProvider Time => Platform.Time;

    /// <summary>The wall clock, for times that are stored or compared with record timestamps.</summary>
    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The monotonic clock, for the ages of checkpoints and of the contact with the source.</summary>
    public long MonotonicMs => Time.MonotonicMs();

    public Task Delay(long ms, CancellationToken cancellation) =>
        Task.Delay(TimeSpan.FromMilliseconds(ms), Time, cancellation);

    /// <summary>
    /// Whether a failure is reported rather than fatal. No response from another cluster may stop this broker; only a
    /// violated invariant does.
    /// </summary>
    public static bool IsNonFatal(Exception failure) =>
        failure is not (OperationCanceledException or InvariantException);

    /// <summary>Runs a loop on the thread pool until it is cancelled. The task never fails.</summary>
    public async Task RunInBackground(Func<CancellationToken, Task> loop, CancellationToken cancellation)
    {
        // Leave the caller's thread before the loop's first iteration.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var running = loop(cancellation);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (running.Exception is { } fault)
            Platform.Fault?.Invoke(fault.GetBaseException());
    }
}
