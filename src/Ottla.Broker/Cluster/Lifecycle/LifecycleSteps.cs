using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Lifecycle;

/// <summary>
/// An input of <see cref="BrokerLifecycle"/>, the state machine for a broker's registration, heartbeats and controlled
/// shutdown.
/// </summary>
internal abstract record LifecycleInput
{
    private LifecycleInput() { }

    /// <summary>The sockets are bound and the directories read: the broker may register.</summary>
    public sealed record Started : LifecycleInput;

    /// <summary>
    /// Replaces <see cref="Started"/> on a combined node that is the only voter. Its own controller has already
    /// registered and unfenced the broker, without any request.
    /// </summary>
    public sealed record RegisteredLocally(BrokerEpoch Epoch) : LifecycleInput;

    /// <summary><see cref="BrokerLifecycle.Deadline"/> has been reached.</summary>
    public sealed record TimePassed : LifecycleInput;

    /// <summary>The response to a <see cref="LifecycleOutput.Register"/>.</summary>
    public sealed record RegistrationResponded(ErrorCode Error, BrokerEpoch Epoch) : LifecycleInput;

    /// <summary>The response to a <see cref="LifecycleOutput.Heartbeat"/>.</summary>
    public sealed record HeartbeatResponded(ErrorCode Error, bool IsFenced, bool ShouldShutDown) : LifecycleInput;

    /// <summary>The last request got no valid response from any controller.</summary>
    public sealed record RequestFailed(string Reason) : LifecycleInput;

    /// <summary>The active controller has changed, and needs this broker's state immediately.</summary>
    public sealed record ControllerChanged : LifecycleInput;

    /// <summary>The broker has applied the metadata log up to <paramref name="End"/>.</summary>
    /// <param name="End">The exclusive end offset.</param>
    /// <param name="IsAwaited">
    /// Whether another broker's controlled shutdown waits until all brokers have applied this metadata. If so, a
    /// heartbeat is due immediately.
    /// </param>
    public sealed record MetadataApplied(Offset End, bool IsAwaited = false) : LifecycleInput;

    /// <summary>The logs are open and the first image is applied, so the broker can be unfenced.</summary>
    public sealed record Ready : LifecycleInput;

    public sealed record DirectoryFailed(Uuid Directory) : LifecycleInput;

    /// <summary>`cordoned.log.dirs` has changed.</summary>
    public sealed record CordonedDirectoriesChanged(IReadOnlyList<Uuid> Directories) : LifecycleInput;

    /// <summary>
    /// The results of this broker's connection attempts to other brokers have changed. The next heartbeat reports them,
    /// so that the controller can detect a dead broker early.
    /// </summary>
    public sealed record ProbeResultsChanged(ReadOnlyMemory<byte> ProbeResults) : LifecycleInput;

    /// <summary>The failure detector has a new report for the heartbeats.</summary>
    public sealed record HealthChanged(Health.HealthReport Report, bool WantsFence, bool IsUrgent) : LifecycleInput;

    /// <summary>The node is shutting down.</summary>
    public sealed record StopRequested : LifecycleInput;
}

/// <summary>An action that <see cref="BrokerLifecycle"/> requests from its caller, which does the I/O.</summary>
internal abstract record LifecycleOutput
{
    private LifecycleOutput() { }

    public sealed record Register(BrokerRegistrationRequest Request) : LifecycleOutput;

    public sealed record Heartbeat(BrokerHeartbeatRequest Request) : LifecycleOutput;

    /// <summary>The broker is registered; its records and requests carry this epoch from now on.</summary>
    public sealed record EpochAssigned(BrokerEpoch Epoch) : LifecycleOutput;

    public sealed record FencingChanged(bool IsFenced) : LifecycleOutput;

    /// <summary>The broker can stop: controlled shutdown has completed, timed out or was skipped.</summary>
    public sealed record ShutdownAllowed : LifecycleOutput;

    /// <summary>The broker can't be part of the cluster; the message is for the user.</summary>
    public sealed record FatalError(string Reason) : LifecycleOutput;

    /// <summary>A warning to log.</summary>
    public sealed record LogWarning(string Text) : LifecycleOutput;
}
