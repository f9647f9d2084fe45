using Ottla.Network;
using Ottla.Runtime;

namespace Ottla.Broker.Cluster.Controllers;

/// <summary>
/// Builds the log messages for a controller outage: which controller was tried, for how long, and what to check.
/// </summary>
/// <remarks>
/// The caller must hold its own lock. The first message is due after <see cref="FirstWarningDelayMs"/>, later ones at
/// intervals that grow to one minute, and a last one when the outage ends.
/// </remarks>
internal sealed class ControllerOutageTracker(string purpose, IReadOnlyList<NodeAddress> configuredControllers)
{
    /// <summary>Longer than a normal election or restart, so that those cause no warning.</summary>
    private const int FirstWarningDelayMs = 5_000;

    private const int WarningIntervalMsMax = 60_000;

    /// <summary>When the current outage began, or -1 if there is none.</summary>
    private long _sinceMs = -1;
    private long _nextWarningMs;
    private int _backoffStep;
    private bool _hasWarned;

    /// <summary>Records a failed attempt.</summary>
    /// <returns>The warning to log now, or null.</returns>
    public string? RecordFailure(ActiveControllerLocation? lastTried, string reason, long now)
    {
        if (_sinceMs < 0)
        {
            _sinceMs = now;
            _backoffStep = 1;
            _nextWarningMs = now + FirstWarningDelayMs;
        }

        if (now < _nextWarningMs)
            return null;
        _hasWarned = true;
        _nextWarningMs = now + ExponentialDelay.After(++_backoffStep, FirstWarningDelayMs, WarningIntervalMsMax);
        var lastAttempt = lastTried is null
            ? "no active controller is known"
            : $"last tried controller {lastTried.Id} at {lastTried.Address}: {reason}";
        var addresses = configuredControllers.Count == 0 ? "" : $" ({string.Join(", ", configuredControllers)})";
        return $"Waiting for a controller for {(now - _sinceMs) / 1000} s ({purpose}); {lastAttempt}. A majority of the controllers must be running and reachable: check "
            + $"that controller.quorum.voters or controller.quorum.bootstrap.servers{addresses} list them with their controller listener ports. Retrying.";
    }

    /// <summary>Ends the outage. Returns the recovery message if a warning was logged, otherwise null.</summary>
    public string? RecordSuccess(ActiveControllerLocation controller, long now)
    {
        var text = _hasWarned
            ? $"Controller {controller.Id} is responding again ({purpose}), after {(now - _sinceMs) / 1000} s."
            : null;
        _sinceMs = -1;
        _hasWarned = false;
        return text;
    }
}
