using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Delays a host's start until its new share groups have fetched for the first time, so that they do not miss records
/// that the application produces right after startup. Problems are logged and never fail the start.
/// </summary>
/// <remarks>
/// A job is a record that a share consumer (a queue worker) handles. By default, a share group starts at the end offset
/// that a partition has when it is first fetched, so it skips the jobs produced before that. This class waits instead
/// of setting the group's offsets, because setting them could skip jobs that another instance of the application
/// produces while both are starting.
/// </remarks>
internal sealed class ShareGroupStartupWaiter
{
    private const string ResetConfig = "share.auto.offset.reset";

    /// <summary>
    /// A new member needs up to three heartbeats for its assignment, which are five seconds apart by default.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Set after the first timeout, so that an unavailable cluster delays the host only once, however many queues it
    /// has.
    /// </summary>
    private volatile bool _hasTimedOut;

    /// <param name="fetched">Completes when the workers have fetched their partitions, or have stopped.</param>
    public async Task WaitForFirstFetch(
        KafkaClient client,
        string groupId,
        IReadOnlyList<string> topics,
        Task fetched,
        ILogger log,
        CancellationToken cancellationToken
    )
    {
        using var limit = new TimeoutSource(_hasTimedOut ? TimeSpan.Zero : Timeout, client.Time, cancellationToken);
        using var admin = client.CreateAdminClient();
        try
        {
            if (await ReadsExistingRecords(admin, groupId, limit.Token).ConfigureAwait(false))
                return;
            var described = await admin.DescribeTopics(topics, cancellation: limit.Token).ConfigureAwait(false);
            foreach (var topic in described.Where(topic => topic.Error != ErrorCode.None))
                HostingLog.LogJobsMayBeSkipped(
                    log,
                    groupId,
                    $"topic {topic.Name} is not available ({topic.Error.ProtocolName()})"
                );
            var partitions = described.SelectMany(
                topic => topic.Partitions,
                (topic, p) => new TopicPartition(topic.Name, p.Index)
            );
            var started = await PartitionsWithStartOffset(admin, groupId, limit.Token).ConfigureAwait(false);
            var hasUnstartedPartition = partitions.Except(started).Any();
            if (hasUnstartedPartition)
                await fetched.WaitAsync(limit.Token).ConfigureAwait(false);
        }
        catch (BrokerException failed)
        {
            HostingLog.LogJobsMayBeSkipped(log, groupId, failed.Message.TrimEnd('.'));
        }
        catch (OperationCanceledException)
        {
            _hasTimedOut = true;
            if (!cancellationToken.IsCancellationRequested)
                HostingLog.LogJobsMayBeSkipped(log, groupId, "it has not fetched yet");
        }
    }

    /// <summary>
    /// Whether the group's <c>share.auto.offset.reset</c> is not <c>latest</c>. Also false if the client may not read
    /// the group's config.
    /// </summary>
    private static async Task<bool> ReadsExistingRecords(AdminClient admin, string groupId, CancellationToken limit)
    {
        var configs = await admin
            .DescribeConfigs([new(ConfigResourceType.Group, groupId)], [ResetConfig], limit)
            .ConfigureAwait(false);
        return configs[0].Entries.Any(entry => entry is { Name: ResetConfig, Value: not "latest" });
    }

    /// <summary>The partitions for which the share group already has a start offset.</summary>
    private static async Task<IEnumerable<TopicPartition>> PartitionsWithStartOffset(
        AdminClient admin,
        string groupId,
        CancellationToken limit
    )
    {
        try
        {
            return (await admin.ShareGroups.Offsets(groupId, limit).ConfigureAwait(false)).Keys;
        }
        catch (BrokerException unknown) when (unknown.Code == ErrorCode.GroupIdNotFound)
        {
            return [];
        }
    }
}
