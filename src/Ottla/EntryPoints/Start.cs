using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Extensions.Logging;
using Ottla.Broker;
using Ottla.Cli;
using Ottla.CloudStores.Azure;
using Ottla.CloudStores.S3;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.MemoryTuning;
using Ottla.Metadata.Service;
using Ottla.NodeHttp;
using Ottla.NodeStartup;
using Ottla.Otlp;
using Ottla.PeriodicChecks;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Platform;
using Ottla.Security.Settings;

namespace Ottla.EntryPoints;

/// <summary>`ottla start`: runs a node until Ctrl-C, SIGTERM or SIGHUP.</summary>
/// <remarks>
/// The exit status is 0 after a clean stop, 1 if the node could not start, and 70 (EX_SOFTWARE) after a fatal error.
/// </remarks>
internal static class Start
{
    private const int StartFailedExitCode = 1;
    private const int FatalErrorExitCode = 70;

    /// <summary>
    /// Disk space reserved for when the disk is full. The metadata log of an idle quorum grows by about 0.5 MiB an
    /// hour, so this keeps a node running for hours.
    /// </summary>
    private const int DiskReserveBytes = 4 << 20;

    public static async Task<int> Run(string[] args)
    {
        var files = new OsFileSystem();
        var variables = Variables.OfProcess();
        var arguments = StartArguments.Read(args, files, variables, out var problem);
        if (arguments is null)
        {
            System.Console.Error.WriteLine(problem);
            if (!args.Contains("--healthy"))
                new ServerLog(StaticConfig.Empty, variables, files).RecordErrors([problem!]);
            return StartFailedExitCode;
        }

        if (arguments.IsHealthCheck)
            return await CheckHealth(arguments.Loaded);

        var serverLog = new ServerLog(arguments.Loaded.Config, variables, files);
        try
        {
            if (arguments.Loaded.Settings is { } settings)
                return await RunNode(arguments, settings, files, serverLog);

            await StartRefusal.Print(arguments, failure: null, serverLog);
        }
        catch (BrokerStartException failure)
        {
            await StartRefusal.Print(arguments, failure, serverLog);
        }

        return StartFailedExitCode;
    }

    private static async Task<int> CheckHealth(LoadedSettings loaded)
    {
        if (loaded.Settings is { } settings)
            return await HealthCheck.Run(settings);

        foreach (var error in loaded.Errors)
            System.Console.Error.WriteLine(error);
        return StartFailedExitCode;
    }

    /// <summary>Sets up the process (logging, fatal errors, I/O and signals), and runs the node in it.</summary>
    /// <exception cref="BrokerStartException">The node cannot start.</exception>
    private static async Task<int> RunNode(
        StartArguments arguments,
        BrokerSettings settings,
        OsFileSystem files,
        ServerLog serverLog
    )
    {
        // The AWS and Azure SDKs make blocking reads on whichever thread completes their previous operation, so that
        // must not be a socket polling thread.
        if (settings.Tiering is { Store.Directory: null })
            OsTransport.UseThreadPoolCompletions();

        // Open standard error now, so that running out of file descriptors can still be reported.
        using var standardError = System.Console.OpenStandardError();
        using var logs = new LogSink(TimeProvider.System, LogLevel.Information, serverLog.Outputs);
        AppDomain.CurrentDomain.UnhandledException += (_, fault) => OnFatalError((Exception)fault.ExceptionObject);

        using var stop = new CancellationTokenSource();

        // Disk I/O blocks thread pool threads, so the pool must be able to add threads without delay.
        PoolScheduler.AllowBlocking();
        ThreadLimit.ApplyToProcess();
        NativeHeap.LimitFreeMemory();
        LargeArrays.OwnHeapBytesMax = ProcessMemory.HeapBytesMax;
        var slowLookups = new SlowLookupLog(logs.CreateLogger(nameof(Start)));
        using var transport = new OsTransport { OnSlowLookup = slowLookups.Report };
        var variables = Variables.OfProcess();
        var otlp = new OtlpSettings(variables);

        // In `ottla lab`, the local practice cluster, the file system can simulate a slow or hung disk.
        using var labDisk = LabDisk.Of(settings);
        var disk = labDisk?.Files ?? files;
        using var pauses = CollectorTuning.Begin(logs.CreateLogger("GarbageCollector"));
        using var refusedThreads = new RefusedThreadLog(logs.CreateLogger(nameof(Start)));
        var host = CreateHost(arguments, settings, disk, transport, logs, OnFatalError, otlp.IsEnabled) with
        {
            CollectionPauses = pauses,
        };

        var exitStatus = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var signals = new StopSignals(OnStopSignal);
        using var threadDumps = ThreadDumpSignal.Ignore(logs.CreateLogger(nameof(Start)));
        WindowsChildProcess.OnStopRequest(RequestStop);

        try
        {
            var log = logs.CreateLogger(nameof(Start));
            ConfigurationLog.Report(log, arguments.Loaded);
            serverLog.WarnIfUnusable(log);
            EnvironmentNotices.Log(log, arguments, variables);
            if (arguments.Container is { } container)
                ContainerStart.Prepare(container, settings.Node, files, transport, log);

            return await ServeUntilStopped(arguments, settings, host, otlp, log, exitStatus.Task, stop.Token);
        }
        catch (OperationCanceledException)
        {
            // The node was stopped while it was still waiting for its quorum.
            return await exitStatus.Task;
        }

        void OnFatalError(Exception fault) => ExitOnFatalError(fault, logs, serverLog, standardError);

        void OnStopSignal(PosixSignalContext signal)
        {
            // Suppress the default termination, so that the node can shut down gracefully.
            signal.Cancel = true;
            if (signal.Signal == PosixSignal.SIGHUP)
                StopSignals.LogHangUp(logs.CreateLogger(nameof(Start)));
            RequestStop();
        }

        void RequestStop()
        {
            exitStatus.TrySetResult(0);
            stop.Cancel();
        }
    }

    /// <summary>Bundles what the broker needs from the process: disk, network, clock, logging and limits.</summary>
    private static BrokerHost CreateHost(
        StartArguments arguments,
        BrokerSettings settings,
        IFileSystem disk,
        OsTransport transport,
        LogSink logs,
        Action<Exception> onFatalError,
        bool pushesMetrics
    )
    {
        var status = new NodeStatus();
        // The revocation lists of `ottla.ssl.crl.location`, if it is set, also apply to connections to S3.
        var revokedCertificates = status.RevokedCertificatesOf(settings);
        return new BrokerHost(disk, transport, TimeProvider.System, Machine.NewRandom(), logs, onFatalError)
        {
            OpenFilesMax = ProcessLimits.OpenFiles(),
            DiskReserveBytes = DiskReserveBytes,
            Levels = logs.Levels,
            OpenBucket = bucket => new S3Store(bucket, PoolScheduler.Shared, onFatalError)
            {
                NewHttpHandler = revokedCertificates is null ? null : revokedCertificates.NewHttpHandler,
            },
            OpenContainer = (container, security) =>
                new AzureStore(container, new(security, Variables.OfProcess(), PoolScheduler.Shared, onFatalError)),
            Status = status,
            SystemProperties = SystemProperties.Parse(arguments.JavaOptions),
            Variables = Variables.OfProcess(),
            Initial = arguments.Container?.Initial,
            IsMeasured = pushesMetrics || settings.Node.HttpListener is not null,
            KeepsHistory = true,
        };
    }

    /// <summary>
    /// Starts the web server, the broker and the metrics push. When a signal completes <paramref name="exitStatus"/>,
    /// stops them in reverse order.
    /// </summary>
    private static async Task<int> ServeUntilStopped(
        StartArguments arguments,
        BrokerSettings settings,
        BrokerHost host,
        OtlpSettings otlp,
        ILogger log,
        Task<int> exitStatus,
        CancellationToken stop
    )
    {
        // These return unused memory to the operating system: when the node is idle, and after the broker or the web
        // console has been loaded.
        using var idleMemory = new IdleMemory(host.CollectionPauses);
        using var startupMemory = new StartupMemoryRelease();

        // The web server starts before the broker, and sees null here until the broker is up.
        BrokerServer? runningBroker = null;
        await using var web = NodeWeb.Open(
            settings,
            host,
            () => runningBroker,
            startupMemory.Schedule,
            out var console
        );
        var diagnosis = PeriodicDiagnosis.Create(settings, host, console);

        // A node without a properties file formats its own storage. A container's volume is already
        // formatted.
        var formatIfNeeded = arguments.HasNoPropertiesFile && arguments.Container is null;
        await using var broker = await BrokerServer.Start(settings, host, formatIfNeeded, stop);
        runningBroker = broker;
        _ = diagnosis?.Run(stop);

        Banner.Print(log, settings, broker, web, hasConsole: console is not null);

        // Test harnesses for Kafka's container images wait for this log line.
        if (arguments.Container is not null)
            ContainerStart.TellRunning(log, settings.NodeId.Value);

        startupMemory.Schedule();
        using var metricsPush = otlp.IsEnabled
            ? MetricsPush.Begin(
                broker,
                settings,
                otlp,
                host.Status.RevokedCertificatesOf(settings),
                host.Memory.HeapBytes,
                log
            )
            : null;
        return await exitStatus;
    }

    /// <summary>Reports a bug or the failure of an essential disk, and ends the process immediately.</summary>
    private static void ExitOnFatalError(Exception fault, LogSink logs, ServerLog serverLog, Stream standardError)
    {
        try
        {
            logs.Dispose();
            var reason = fault is ForeignHistoryException ? fault.Message : FaultText.Of(fault);
            var message = $"ottla {Verbs.Version} is exiting: {reason}";
            standardError.Write(Encoding.UTF8.GetBytes(message + "\n"));
            serverLog.RecordErrors([message]);
        }
        catch (IOException)
        {
            // Standard error is closed. The exit status still reports the failure.
        }

        ProcessEnd.Now(FatalErrorExitCode);
    }
}
