using System.Globalization;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>The configs of a share group that decide which records its members get, and how often.</summary>
/// <param name="ReadsCommitted">Null if the broker has not revealed it.</param>
/// <param name="DeliveryLimit">Null if the broker has not revealed it.</param>
/// <param name="HasDeadLetterTopic">False also if the broker has not revealed it.</param>
internal sealed record ShareGroupConfig(bool? ReadsCommitted, int? DeliveryLimit, bool HasDeadLetterTopic)
{
    public const string IsolationLevelName = "share.isolation.level";
    public const string DeadLetterTopicName = "errors.deadletterqueue.topic.name";

    private const string DeliveryLimitName = "share.delivery.count.limit";

    public static ShareGroupConfig Unknown { get; } = new(null, null, HasDeadLetterTopic: false);

    /// <summary>Returns <see cref="Unknown"/> if the broker refuses the request, as for a missing permission.</summary>
    /// <exception cref="BrokerException">A retriable error.</exception>
    public static async Task<ShareGroupConfig> Read(AdminClient admin, string groupId, CancellationToken cancellation)
    {
        try
        {
            var described = await admin
                .DescribeConfigs([new ConfigResource(ConfigResourceType.Group, groupId)], cancellation)
                .ConfigureAwait(false);
            var error = described[0].Error;
            BrokerException.ThrowIf(error, $"Cannot read the config of group {groupId}: {error.ProtocolName()}");
            return From(described[0].Entries);
        }
        catch (BrokerException refused) when (!refused.IsRetriable)
        {
            return Unknown;
        }
    }

    private static ShareGroupConfig From(IReadOnlyList<ConfigEntry> entries)
    {
        var hasLimit = int.TryParse(ValueOf(DeliveryLimitName), CultureInfo.InvariantCulture, out var limit);
        return new(
            ValueOf(IsolationLevelName)?.Equals("read_committed", StringComparison.OrdinalIgnoreCase),
            hasLimit ? limit : null,
            !string.IsNullOrEmpty(ValueOf(DeadLetterTopicName))
        );

        string? ValueOf(string name) => entries.FirstOrDefault(entry => entry.Name == name)?.Value;
    }
}
