using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Checkup;

/// <summary>
/// Reports why an admin call is waiting. The first wait starts a <see cref="QuorumCheck"/>, whose finding replaces the
/// client's guess.
/// </summary>
/// <remarks>Any thread. Notices that arrive during the check are held until it ends.</remarks>
internal sealed class QuorumNotice(ClientOptions options, CliContext context, Action? onOutage)
{
    private readonly Lock _lock = new();
    private Task<bool>? _hasOutage;

    public void Waiting(string reason)
    {
        lock (_lock)
            _ = Report(_hasOutage ??= Check(), reason);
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
            if (
                await new QuorumCheck(platform, context.Disposed).FindOutage(options.BootstrapServers) is not { } outage
            )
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
