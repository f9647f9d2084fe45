using Microsoft.Extensions.Logging;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;
using Ottla.Runtime.Loops;

namespace Ottla.Tiering;

/// <summary>What tiered storage needs from its broker. Every member can be used on any thread.</summary>
public sealed class TieringHost
{
    public const string MetadataTopicName = "__remote_log_metadata";

    public required BrokerId Self { get; init; }

    /// <summary>The current settings; some are dynamic.</summary>
    public required Func<TieringSettings> Settings { get; init; }

    public required Func<MetadataImage> Image { get; init; }

    /// <summary>
    /// Waits until the broker has applied all cluster metadata that were committed before the call. False if it cannot.
    /// </summary>
    public Func<Task<bool>> CatchUpWithController { get; init; } = static () => Task.FromResult(false);

    /// <summary>
    /// Links to brokers, including this one, for requests that get an immediate response; null if the broker is
    /// unknown.
    /// </summary>
    public required Func<BrokerId, NodeLink?> ReadLinks { get; init; }

    /// <summary>Other links for requests that wait for replication.</summary>
    public required Func<BrokerId, NodeLink?> WriteLinks { get; init; }

    public required Func<
        CreateTopicsRequest.CreatableTopic,
        Task<CreateTopicsResponse.CreatableTopicResult>
    > CreateTopic { get; init; }

    public required IFileSystem Files { get; init; }

    /// <summary>The log directory for the snapshot of the segment metadata.</summary>
    public required string Directory { get; init; }

    /// <summary>Limits and counts the cache of remote reads.</summary>
    public required MemoryLedger Memory { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>Makes a segment ID.</summary>
    public required Func<Uuid> NewId { get; init; }

    public required ILoopScheduler Loops { get; init; }

    public required ILogger Log { get; init; }

    public required Action<Exception> Fault { get; init; }

    internal long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();
}
