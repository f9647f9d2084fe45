using Microsoft.Extensions.Logging;
using Ottla.Broker;
using Ottla.Client;
using Ottla.Configuration.Settings;
using Ottla.Console;
using Ottla.Diagnosis;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;

namespace Ottla.PeriodicChecks;

/// <summary>
/// Runs the checks of `ottla doctor` at `ottla.doctor.interval.ms`, logs their findings and exports them as metrics.
/// </summary>
/// <remarks>
/// It is an ordinary client with the console's own identity. Runs never overlap, and keep neither connections nor a
/// snapshot in between. A failed run is logged, and leaves the time of the last run unchanged.
/// </remarks>
internal sealed partial class PeriodicDiagnosis(ConsoleOptions console, TimeSpan interval, ILogger log)
{
    /// <summary>Nobody waits for a run, so it gets more time than the command.</summary>
    private const int TimeoutMs = 30_000;

    private readonly FindingMetrics _metrics = new();
    private readonly FindingLog _findingLog = new(log);

    /// <summary>
    /// Registers the metrics, so the node must not have started yet. Returns null if no checks will run.
    /// </summary>
    public static PeriodicDiagnosis? Create(BrokerSettings settings, BrokerHost host, ConsoleOptions? console)
    {
        var intervalMs = DoctorSettings.ParseIntervalMs(settings.Config.Static[DoctorSettings.IntervalName]) ?? 0;
        if (intervalMs == 0)
            return null;

        var log = host.Logs.CreateLogger(nameof(PeriodicDiagnosis));
        if (console is not { HasOwnIdentity: true })
        {
            LogIgnored(log);
            return null;
        }

        var diagnosis = new PeriodicDiagnosis(console, TimeSpan.FromMilliseconds(intervalMs), log);
        host.Status.HostMetrics = diagnosis._metrics;
        return diagnosis;
    }

    /// <summary>Runs until it is canceled, and never fails.</summary>
    public async Task Run(CancellationToken stopping)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                var findings = await Examine(stopping);
                _metrics.Update(findings, console.Platform.Time.GetUtcNow());
                _findingLog.Update(findings);
            }
            catch (Exception failure)
            {
                // A fault in a check must not take the broker down.
                if (!stopping.IsCancellationRequested)
                    LogFailure(log, failure);
            }

            await Task.Delay(interval, console.Platform.Time, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task<IReadOnlyList<Finding>> Examine(CancellationToken stopping)
    {
        var connection = console.Connection ?? new ClientOptions { BootstrapServers = console.BootstrapServers() };
        var options = new DiagnosisOptions(new Commands(string.Join(',', connection.BootstrapServers)))
        {
            TimeoutMs = TimeoutMs,
            MetricsToken = console.MetricsToken,
        };
        var diagnosis = new RemoteDiagnosis(connection, console.Platform, options);
        return diagnosis.Run(stopping);
    }

    [LoggerMessage(
        EventId = 50,
        Level = LogLevel.Warning,
        Message = DoctorSettings.IntervalName
            + " has no effect: this node needs to serve the console, "
            + "with a PLAINTEXT listener or "
            + ConsoleSettings.ClientConfigName
    )]
    private static partial void LogIgnored(ILogger logger);

    [LoggerMessage(
        EventId = 51,
        Level = LogLevel.Warning,
        Message = "The periodic checks of ottla doctor failed, and will be repeated"
    )]
    private static partial void LogFailure(ILogger logger, Exception failure);
}
