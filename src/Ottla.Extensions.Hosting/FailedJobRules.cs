using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>What a queue worker without a dead-letter topic does with a job that has failed.</summary>
internal enum FailedJobAction
{
    Release,
    Reject,

    /// <summary>Releases the job, and fails the worker.</summary>
    Stop,

    /// <summary>Keeps the job's lock, and tries it again.</summary>
    Keep,
}

/// <summary>
/// Keeps a share group from dropping a job. The broker does that when the job's last delivery ends without an
/// acknowledgement, unless the group has a dead-letter topic.
/// </summary>
internal static class FailedJobRules
{
    /// <summary>The lowest limit that a group can have. It is assumed if the client may not read the config.</summary>
    private const int DeliveryLimitMin = 2;

    /// <param name="isValid">
    /// False if the job could not be deserialized, which another delivery does not change.
    /// </param>
    /// <returns>Never <see cref="FailedJobAction.Keep"/>.</returns>
    public static FailedJobAction Decide(ShareGroupConfig config, int deliveryCount, bool isValid)
    {
        if (config.HasDeadLetterTopic)
            return isValid ? FailedJobAction.Release : FailedJobAction.Reject;
        var isNextDeliveryLast = IsLastDelivery(config, deliveryCount + 1);
        return isValid && !isNextDeliveryLast ? FailedJobAction.Release : FailedJobAction.Stop;
    }

    public static bool IsLastDelivery(ShareGroupConfig config, int deliveryCount) =>
        deliveryCount >= (config.DeliveryLimit ?? DeliveryLimitMin);
}
