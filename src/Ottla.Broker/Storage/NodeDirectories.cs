using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Clocks;
using Ottla.Broker.Net;
using Ottla.Configuration.Limits;
using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Log.Directories;
using Ottla.Log.Handles;
using Ottla.Metadata.Control;
using Ottla.Metadata.Formatting;
using Ottla.Metadata.Raft.Messages;
using Ottla.Metadata.Raft.Voters;
using Ottla.Metadata.Service;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Storage;

/// <summary>
/// Locks, formats and reads a node's directories, and opens the metadata log and the partition logs in them.
/// </summary>
/// <remarks>Used by one thread during startup. It holds the directory locks until the node has stopped.</remarks>
internal sealed class NodeDirectories : IDisposable
{
    private readonly DirectoryLocks _locks;
    private readonly MetaPropertiesEnsemble _metaProperties;
    private readonly IReadOnlyList<string> _logDirPaths;
    private readonly LogContext _logContext;
    private readonly Dictionary<string, DiskReserve> _reserves = new(StringComparer.Ordinal);

    private NodeDirectories(
        DirectoryLocks locks,
        MetaPropertiesEnsemble properties,
        IReadOnlyList<string> paths,
        LogContext context
    ) => (_locks, _metaProperties, _logDirPaths, _logContext) = (locks, properties, paths, context);

    public string ClusterId => _metaProperties.ClusterId!;

    /// <summary>
    /// The limits on each kind of in-memory state, such as producer IDs. They count both the state loaded from these
    /// directories and the state that clients add.
    /// </summary>
    public required StateLimits Limits { get; init; }

    public required MemoryLedger Memory { get; init; }

    public DynamicLimits DynamicLimitsOf(BrokerSettings settings) =>
        new(Limits, settings.Config, settings.Node.IsBroker);

    /// <summary>
    /// Locks the directories and verifies their meta.properties. With <paramref name="formatIfNeeded"/>, it first
    /// formats them if none is formatted.
    /// </summary>
    /// <exception cref="BrokerStartException">
    /// Another process holds a directory, one belongs to another node or to a broker in ZooKeeper mode, or nothing is
    /// formatted. The directories are then unchanged.
    /// </exception>
    public static NodeDirectories Open(BrokerSettings settings, BrokerHost host, bool formatIfNeeded)
    {
        var node = settings.Node;
        var paths = node.LogDirs.Select(Path.GetFullPath).ToList();
        var metadataDir = Path.GetFullPath(node.MetadataLogDir);
        RequireNoZooKeeperData(MetaPropertiesEnsemble.Load(host.Files, paths, metadataDir), host.Files);
        var locks = DirectoryLocks.TryTake(host.Files, [.. paths, metadataDir], out var lockError, out var unwritable);
        if (locks is null)
            throw new BrokerStartException(lockError!);
        try
        {
            if (unwritable.GetValueOrDefault(metadataDir) is { } denied)
                throw UnwritableDirectoryError(metadataDir, denied);
            var properties = MetaPropertiesEnsemble.Load(host.Files, paths, metadataDir, unwritable);
            var isUnformatted = properties.ClusterId is null;
            if (isUnformatted && formatIfNeeded)
            {
                if (unwritable.Count > 0)
                {
                    var (directory, fault) = unwritable.First();
                    throw UnwritableDirectoryError(directory, fault);
                }

                Format(settings, host);
                properties = MetaPropertiesEnsemble.Load(host.Files, paths, metadataDir, unwritable);
            }

            RequireFormattedFor(node, properties, paths, host.Files);
            RequireUsableDirectory(properties, paths);

            return Create(node, host, locks, properties, paths);
        }
        catch (IOException fault)
        {
            locks.Undo();
            throw UnwritableDirectoryError(string.Join(", ", paths.Append(metadataDir).Distinct()), fault);
        }
        catch
        {
            locks.Undo();
            throw;
        }
    }

    /// <summary>Makes the checks of <see cref="Open"/> that need no lock and write nothing.</summary>
    /// <exception cref="BrokerStartException">A directory is not formatted, or belongs to another node.</exception>
    public static void Verify(NodeSettings node, IFileSystem files)
    {
        var paths = node.LogDirs.Select(Path.GetFullPath).ToList();
        var properties = MetaPropertiesEnsemble.Load(files, paths, Path.GetFullPath(node.MetadataLogDir));
        RequireNoZooKeeperData(properties, files);
        RequireFormattedFor(node, properties, paths, files);
        RequireUsableDirectory(properties, paths);
    }

    private static void RequireNoZooKeeperData(MetaPropertiesEnsemble properties, IFileSystem files)
    {
        if (ZooKeeperData.WithoutMetadataLog(files, properties) is { } error)
            throw new BrokerStartException(error);
    }

    private static void RequireFormattedFor(
        NodeSettings node,
        MetaPropertiesEnsemble properties,
        List<string> paths,
        IFileSystem files
    )
    {
        if (OrphanedData.MetadataElsewhere(files, paths, properties.MetadataLogDir) is { } misplacedMetadataError)
            throw new BrokerStartException(misplacedMetadataError);

        // The advice to format the directory would only lead to this refusal.
        if (node.UsesDefaultLogDir && StorageFormatter.CheckDefaultLogDir(paths[0], properties) is { } temporary)
            throw new BrokerStartException(temporary);

        if (properties.Verify(clusterId: null, node.Id) is { } verificationError)
        {
            throw new BrokerStartException(verificationError)
            {
                NeedsFormat = properties.Empty.Count > 0,
                ClusterId = properties.ClusterId,
            };
        }

        if (properties.ClusterId is null)
            throw new BrokerStartException($"No readable meta.properties files found in {string.Join(", ", paths)}.")
            {
                NeedsFormat = true,
            };
    }

    private static void RequireUsableDirectory(MetaPropertiesEnsemble properties, List<string> paths)
    {
        if (paths.TrueForAll(properties.Failed.ContainsKey))
        {
            var reasons = string.Join("; ", properties.Failed.Select(failed => $"{failed.Key}: {failed.Value}"));
            throw new BrokerStartException($"None of log.dirs can be used ({reasons}). Nothing was changed.");
        }
    }

    /// <summary>Creates the file cache and the limits that all logs of the verified directories share.</summary>
    private static NodeDirectories Create(
        NodeSettings node,
        BrokerHost host,
        DirectoryLocks locks,
        MetaPropertiesEnsemble properties,
        List<string> paths
    )
    {
        var logger = host.Logs.CreateLogger("Log");
        var cache = new FileCache(host.Files, ConnectionLimits.LogFilesFor(host.OpenFilesMax))
        {
            IdleHandlesMax = FileCache.HandlesMaxDefault,
        };
        var limits = new StateLimits(
            host.Memory.HeapBytes,
            node.Limits.MaxOf,
            host.Time,
            host.Logs.CreateLogger(nameof(StateLimits))
        );
        var memory = new MemoryLedger(host.Memory, host.Time, host.Logs.CreateLogger(nameof(MemoryLedger)));
        foreach (var limit in limits.All)
            memory.Count(() => limit.UsedBytes);
        var context = new LogContext(host.Files, host.Time, cache, logger, new FileDeletions(host.Files, host.Time))
        {
            ProducerLimit = limits[StateKind.ProducerIds],
            ProducerIdleMs = node.Limits.ProducerIdleMs,
            Memory = memory,
            TimeLookupsMax = host.Memory.TimeLookups,
        };
        return new NodeDirectories(locks, properties, paths, context)
        {
            Limits = limits,
            Memory = memory,
            MetadataDirectoryId = properties.GetOrPlanMetadataDirectoryId(host.Random),
        };
    }

    private static BrokerStartException UnwritableDirectoryError(string directory, IOException fault)
    {
        var remedy =
            fault.InnerException is UnauthorizedAccessException
                ? "Give this user write access (chown -R), or set log.dirs to a directory that it can write."
                : "Fix that, or set log.dirs to another directory.";
        return new($"Cannot write to {directory}: {fault.Message.TrimEnd('.')}. {remedy}", fault);
    }

    /// <summary>The id of the directory that holds the metadata log.</summary>
    public required Uuid MetadataDirectoryId { get; init; }

    /// <summary>
    /// Opens the metadata log, and the controller service on top of it. If that log accepts the directories, it assigns
    /// missing directory IDs and upgrades old meta.properties files.
    /// </summary>
    /// <param name="settings">The node's settings.</param>
    /// <param name="host">The file system, clock and other services of the host.</param>
    /// <param name="quorumMember">The node's identity and peers in the quorum.</param>
    /// <param name="leaderChanged">Called when the quorum's leader changes.</param>
    /// <exception cref="BrokerStartException">
    /// The metadata log cannot be read, or is empty although partitions exist.
    /// </exception>
    public ControllerService OpenController(
        BrokerSettings settings,
        BrokerHost host,
        QuorumMemberConfig quorumMember,
        Action<LeaderHint> leaderChanged
    )
    {
        var options = new ControllerServiceOptions
        {
            Context = _logContext with
            {
                Time = host.Time,
                Reserve = GetOrCreateReserve(_metaProperties.MetadataLogDir, host),
            },
            MetadataLogDir = _metaProperties.MetadataLogDir,
            Settings = ControllerSettingsOf(settings, host),
            StaticVoters = ControllerServiceOptions.VotersOf(settings.Node),
            Local = quorumMember.Local,
            Quorum = quorumMember.Settings,
            Peers = quorumMember.Peers,
            Meter = quorumMember.Meter,
            LeaderChanged = leaderChanged,
            Random = host.Random,
            Fault = host.Fault,
            Loops = host.Loops,
            Limits = ControllerServiceOptions.LimitsOf(settings.MetadataLog),
        };
        ControllerService? service = null;
        try
        {
            var check = new FirstStartCheck(options, _metaProperties);
            if (check.FindError(ReadableLogDirs, _locks.HadAllFiles) is { } error)
                throw new BrokerStartException(error);

            service = ControllerService.Open(options);
            RequireNoOrphanedData(service, host.Files);
            CompleteMetaProperties(host);
            return service;
        }
        catch (Exception failure) when (failure is BrokerStartException or MalformedMessageException or IOException)
        {
            // Close the metadata log of the service, which was never started.
            service?.Abandon();
            _locks.Undo();
            if (failure is not MalformedMessageException)
                throw;
            throw new BrokerStartException(
                $"Cannot load the metadata log in {options.MetadataLogDir}: {failure.Message}",
                failure
            );
        }
    }

    private List<string> ReadableLogDirs => [.. _logDirPaths.Where(path => !_metaProperties.Failed.ContainsKey(path))];

    /// <summary>
    /// Refuses the start if this node is the only voter and has partition directories that its metadata log does not
    /// list. Starting would set those partitions aside as strays. Any other node fetches missing metadata from the
    /// quorum, and needs no check.
    /// </summary>
    private void RequireNoOrphanedData(ControllerService service, IFileSystem files)
    {
        if (!service.IsSoleVoter)
            return;

        Func<Uuid, bool>? mentionsTopic = service.IsNew ? null : service.IsTold;
        var error = OrphanedData.OfSoleVoter(files, ReadableLogDirs, _metaProperties.MetadataLogDir, mentionsTopic);
        if (error is not null)
            throw new BrokerStartException(error);
    }

    /// <summary>A directory that cannot be written goes offline, unless the node cannot run without it.</summary>
    private void CompleteMetaProperties(BrokerHost host)
    {
        _metaProperties.Complete(host.Files, host.Random);
        var failed = _metaProperties.Failed;
        if (failed.ContainsKey(_metaProperties.MetadataLogDir) || ReadableLogDirs.Count == 0)
            throw UnwritableDirectoryError(string.Join(", ", failed.Keys), new IOException(failed.Values.Last()));
    }

    private ControllerSettings ControllerSettingsOf(BrokerSettings settings, BrokerHost host) =>
        new()
        {
            SecureRandom = host.SecureRandom,
            Limits = Limits,
            DynamicLimits = DynamicLimitsOf(settings),
            NodeId = settings.NodeId,
            ClusterId = ClusterId,
            Static = settings.Config.Static,
            SessionTimeoutMs = settings.Registration.SessionTimeoutMs,
            UncleanElectionIntervalMs = settings.Elections.UncleanIntervalMs,
            RebalanceEnable = settings.Elections.RebalanceEnable,
            ImbalanceCheckIntervalMs = long.CreateSaturating(
                (Int128)settings.Elections.ImbalanceCheckIntervalSeconds * 1000
            ),
            Balancer = settings.Node.Balancer,
            IdleIntervalMs = settings.MetadataLog.MaxIdleIntervalMs,
        };

    public LogDirectories OpenLogs(
        BrokerSettings settings,
        BrokerHost host,
        NodeClocks clocks,
        Action<DirectoryFailure> onFailure
    ) =>
        new(
            // A test's clock jumps on purpose.
            host.SteadyClock
                is null
                ? _logContext with
                {
                    RetentionClock = clocks.GetRetentionTimeMs,
                }
                : _logContext,
            new LogDirectoriesOptions
            {
                RetentionCheckIntervalMs = settings.Log.RetentionCheckIntervalMs,
                FlushSchedulerIntervalMs = settings.Log.FlushSchedulerIntervalMs,
                RecoveryPointIntervalMs = settings.Log.FlushOffsetCheckpointIntervalMs,
                LogStartIntervalMs = settings.Log.FlushStartOffsetCheckpointIntervalMs,
                HighWatermarkIntervalMs = settings.Replication.HighWatermarkCheckpointIntervalMs,
                Workers = settings.Log.RecoveryThreadsPerDataDir * _logDirPaths.Count,
                ProducerExpirationIntervalMs = settings.Log.ProducerIdExpirationCheckIntervalMs,
                InitialDelayMs = settings.Log.InitialTaskDelayMs,
                MoveWindow = QuotaWindow.Of(
                    settings.Replication.AlterLogDirsQuotaWindowNum,
                    settings.Replication.AlterLogDirsQuotaWindowSizeSeconds
                ),
                ReserveOf = path => GetOrCreateReserve(path, host),
                JournalLimits = host.JournalLimits,
                Fault = host.Fault,
                Loops = host.Loops,
            },
            PathsWithIds(),
            _metaProperties.MetadataLogDir,
            host.Random,
            onFailure,
            _metaProperties.Failed
        )
        {
            MoveBytesPerSecondMax = settings.Replication.AlterLogDirsMaxBytesPerSecond,
        };

    /// <summary>How long flushes of all logs took, in microseconds.</summary>
    public Histogram FlushTimes => _logContext.FlushTimes;

    public void Dispose() => _locks.Dispose();

    /// <summary>
    /// The disk space that a directory keeps in reserve for when its disk is full. The metadata log and the partitions
    /// in one directory share it.
    /// </summary>
    private DiskReserve GetOrCreateReserve(string path, BrokerHost host)
    {
        if (!_reserves.TryGetValue(path, out var reserve))
        {
            reserve = new DiskReserve(host.Files, path, host.DiskReserveBytes);
            _reserves[path] = reserve;
        }

        return reserve;
    }

    /// <summary>The paths of log.dirs with their ids; the zero id where there is none.</summary>
    private IEnumerable<(string Path, Uuid Id)> PathsWithIds()
    {
        foreach (var path in _logDirPaths)
            yield return (path, _metaProperties.Formatted.GetValueOrDefault(path)?.DirectoryId ?? Uuid.Zero);
    }

    private static void Format(BrokerSettings settings, BrokerHost host)
    {
        var outcome = StorageFormatter.Format(
            host.Files,
            host.Time,
            host.Random,
            new FormatRequest
            {
                ClusterId = Uuid.Random(host.Random).ToString(),
                NodeId = settings.NodeId,
                LogDirs = [.. settings.Node.LogDirs.Select(Path.GetFullPath)],
                UsesDefaultLogDir = settings.Node.UsesDefaultLogDir,
                MetadataLogDir = Path.GetFullPath(settings.Node.MetadataLogDir),
                HasStaticVoters = settings.Node.Voters.Count > 0,
                IsOneOfSeveral = settings.Node.Voters.Count > 1,
                Voters = settings.Node.Voters.Count > 0 ? InitialVoters.FromProperties : InitialVoters.Standalone,
                ControllerEndpoint = ControllerEndpointOf(settings.Node),
            }
        );
        if (outcome.Error is { } problem)
            throw new BrokerStartException(problem);
    }

    private static VoterEndpoint? ControllerEndpointOf(NodeSettings node)
    {
        if (node.AdvertisedControllerListeners is not [var listener, ..])
            return null;

        var hostName = listener.Host.Length > 0 ? listener.Host : "localhost";
        return new VoterEndpoint(listener.Name, hostName, listener.Port);
    }
}
