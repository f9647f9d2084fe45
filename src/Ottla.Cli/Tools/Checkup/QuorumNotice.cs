using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Checkup;

/// <summary>
/// Reports why an admin call is waiting. The first wait starts a <see cref="QuorumCheck"/>, which finds out whether the
/// controllers have lost their quorum. If so, that outage is printed instead of the reasons that the client gives.
/// </summary>
/// <remarks>Thread-safe. A reason that arrives during the check is printed only after the check has ended.</remarks>
/// <param name="onOutage">Called after an outage has been printed.</param>
internal sealed class QuorumNotice(ClientOptions options, CliContext context, Action? onOutage)
{
    private readonly Lock _lock = new();

    /// <summary>The result of the only check, or null until the first wait.</summary>
    private Task<bool>? _hasOutage;

    public void Waiting(string reason)
    {
        lock (_lock)
        {
            _hasOutage ??= Check();
            _ = Report(_hasOutage, reason);
        }
    }

    private async Task Report(Task<bool> hasOutage, string reason)
    {
        if (!await hasOutage)
            context.WriteNotice($"ottla: {reason}");
    }

    private async Task<bool> Check()
    {
        try
        {
            var platform = Clients.CreatePlatform(context) with { Security = options.Security };
            var check = new QuorumCheck(platform, context.Disposed);
            if (await check.FindOutage(options.BootstrapServers) is not { } outage)
                return false;
            context.WriteNotice($"{outage.Summary}\n{outage.Details}");
            onOutage?.Invoke();
            return true;
        }
        catch (OperationCanceledException)
        {
            // The tool has ended.
            return false;
        }
    }
}
