using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;

namespace Ottla.EntryPoints;

/// <summary>Handles the requests to stop the process: Ctrl-C, SIGTERM, and the closing of its terminal.</summary>
/// <remarks>.NET installs no handler for a signal that is ignored, so a program under `nohup` keeps running.</remarks>
internal sealed partial class StopSignals : IDisposable
{
    private readonly TaskCompletionSource _stopped = new();
    private readonly PosixSignalRegistration[] _registrations;
    private readonly Action<PosixSignalContext> _onSignal;

    /// <param name="onSignal">Sets <see cref="PosixSignalContext.Cancel"/> to stop gracefully.</param>
    public StopSignals(Action<PosixSignalContext> onSignal)
    {
        _onSignal = onSignal;
        _registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGINT, Handle),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, Handle),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, Handle),
        ];
    }

    /// <summary>By shell convention, the exit code after a signal is 128 plus the signal's number.</summary>
    public static int ExitCodeAfter(PosixSignal signal) =>
        signal switch
        {
            PosixSignal.SIGHUP => 129,
            PosixSignal.SIGINT => 130,
            _ => 143,
        };

    [LoggerMessage(
        EventId = 45,
        Level = LogLevel.Warning,
        Message = "The node stops because of SIGHUP, which a closed terminal sends. That signal reloads nothing."
    )]
    public static partial void LogHangUp(ILogger logger);

    public void Dispose()
    {
        _stopped.TrySetResult();
        foreach (var registration in _registrations)
            registration.Dispose();
    }

    private void Handle(PosixSignalContext signal)
    {
        _onSignal(signal);

        // Except after Ctrl-C, Windows ends the process when the handler returns, or about 5 s after the event.
        if (OperatingSystem.IsWindows() && signal is { Cancel: true, Signal: not PosixSignal.SIGINT })
            _stopped.Task.Wait();
    }
}
