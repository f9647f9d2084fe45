using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Ottla.Configuration.Containers;
using Ottla.Configuration.Settings;
using Ottla.Runtime;
using Ottla.Runtime.Files;
using Ottla.Runtime.Logging;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;
using Ottla.Runtime.Platform;
using Ottla.Security.Settings;
using Ottla.Tiering.Stores;

namespace Ottla.Broker;

/// <summary>The environment of a broker, provided by the operating system, a test or the simulator.</summary>
/// <param name="Fault">Called on any thread for a bug or the failure of an essential disk. It ends the process.</param>
public sealed record BrokerHost(
    IFileSystem Files,
    ITransport Transport,
    TimeProvider Time,
    Random Random,
    ILoggerFactory Logs,
    Action<Exception> Fault
)
{
    /// <summary>The log levels of <see cref="Logs"/>. Clients can describe and change them as broker loggers.</summary>
    public LogLevels Levels { get; init; } = new(LogLevel.Information);

    /// <summary>Runs the node's event loops.</summary>
    public ILoopScheduler Loops { get; init; } = PoolScheduler.Shared;

    /// <summary>
    /// The clock of the quorum and of the node's registration, if <see cref="Time"/> can jump: a jump must not fence
    /// the node.
    /// </summary>
    public TimeProvider? SteadyClock { get; init; }

    /// <summary>
    /// The topics and SCRAM users that a container's environment variables request at each start. Null outside a
    /// container.
    /// </summary>
    public InitialState? Initial { get; init; }

    /// <summary>The pauses of the process's garbage collector. Null if the node does not own its process.</summary>
    public CollectionPauses? CollectionPauses { get; init; }

    /// <summary>Whether metrics are exposed. Requests are timed only if they are.</summary>
    public bool IsMeasured { get; init; }

    /// <summary>Whether a broker records its history, unless its settings turn that off.</summary>
    public bool KeepsHistory { get; init; }

    /// <summary>Receives the node's startup progress and readiness.</summary>
    public NodeStatus Status { get; init; } = new();

    /// <summary>Files and sockets that the process may have open.</summary>
    public int OpenFilesMax { get; init; } = int.MaxValue;

    /// <summary>Java system properties that security settings refer to, such as the path of a JAAS file.</summary>
    public IReadOnlyDictionary<string, string> SystemProperties { get; init; } = new Dictionary<string, string>();

    /// <summary>The environment variables, which can set the options of Strimzi's OAuth validator.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    /// <summary>For nonces, salts and token ids. Only a simulator may replace the cryptographic source.</summary>
    public RandomSource SecureRandom { get; init; } = RandomNumberGenerator.Fill;

    /// <summary>
    /// Opens the bucket for tiered storage. Null in a program without the AWS SDK, which can tier only to a directory.
    /// </summary>
    public Func<S3Settings, IObjectStore>? OpenBucket { get; init; }

    /// <summary>Opens the Azure container for tiered storage. Null in a program without the Azure SDK.</summary>
    public Func<AzureSettings, SecurityEnvironment, IObjectStore>? OpenContainer { get; init; }

    /// <summary>
    /// The disk space that each log directory sets aside, and releases when the disk becomes full. The default is
    /// small, because a test's files are in memory.
    /// </summary>
    public int DiskReserveBytes { get; init; } = Ottla.Log.DiskReserve.BytesMin;

    /// <summary>The simulator lowers them, so that its small logs fill and reuse the journal's files.</summary>
    internal Ottla.Log.Journaling.JournalLimits JournalLimits { get; init; } = new();

    /// <summary>The heap that the node's buffers must fit into.</summary>
    public MemoryBudget Memory { get; init; } = new(ProcessMemory.HeapBytesMax);

    /// <summary>
    /// Returns the environment that all incoming and outgoing TLS connections of the node must use, so that they all
    /// apply the node's certificate revocation lists.
    /// </summary>
    public SecurityEnvironment SecurityEnvironmentFor(BrokerSettings settings) =>
        new(Files, Time)
        {
            SystemProperties = SystemProperties,
            RevokedCertificates = Status.RevokedCertificatesOf(settings),
        };
}

/// <summary>A node could not start. The message is meant for the user: it gives the cause and the remedy.</summary>
public sealed class BrokerStartException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Whether the node can start once its directories are formatted.</summary>
    public bool NeedsFormat { get; init; }

    /// <summary>The cluster ID of the formatted directories, or null if none is formatted.</summary>
    public string? ClusterId { get; init; }
}
