using Microsoft.Extensions.Logging;
using Ottla.Client.Admin;
using Ottla.Client.Settings;

namespace Ottla.Client;

/// <summary>
/// Keeps aborted records from a share consumer whose application has chosen <c>ReadCommitted</c>. Only the group's
/// config decides what the broker delivers, so the consumer must not fetch before it has compared the two.
/// </summary>
internal sealed class ShareIsolationCheck(AdminClient admin, string groupId, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Waits for as long as the cluster is unavailable. It returns without a result if it is stopped.
    /// </summary>
    /// <exception cref="SettingException">The group reads uncommitted records.</exception>
    public async Task Verify(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                Compare(await ShareGroupConfig.Read(admin, groupId, stop).ConfigureAwait(false));
                return;
            }
            catch (BrokerException unavailable)
            {
                ClientLog.Waiting(log, unavailable.Message);
                await Task.Delay(RetryDelay, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
        }
    }

    private void Compare(ShareGroupConfig config)
    {
        var advice =
            $"Set the group's config: Admin.SetGroupConfigAsync(\"{groupId}\", \"{ShareGroupConfig.IsolationLevelName}\", \"read_committed\").";
        if (config.ReadsCommitted == false)
        {
            throw new SettingException(
                $"IsolationLevel is ReadCommitted, but share group {groupId} also delivers the records of aborted transactions. {advice}"
            );
        }

        if (config.ReadsCommitted is null)
        {
            ClientLog.IgnoredSetting(
                log,
                $"IsolationLevel has no effect on the share consumer of group {groupId}, and the client may not read the group's config. {advice}"
            );
        }
    }
}
