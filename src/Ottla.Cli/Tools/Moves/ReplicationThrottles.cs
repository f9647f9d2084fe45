using Ottla.Client.Admin;
using static Ottla.Balancing.Execution.ThrottleConfig;

namespace Ottla.Cli.Tools.Moves;

/// <summary>Sets and clears reassignment throttles: the brokers' rates and the topics' throttled replicas.</summary>
internal sealed class ReplicationThrottles(AdminClient admin, CliContext context)
{
    /// <summary>Throttles inter-broker replication of the given replicas to a rate in bytes per second.</summary>
    public async Task Set(
        IEnumerable<int> brokers,
        IReadOnlyDictionary<string, (string Leaders, string Followers)> topics,
        long rate
    )
    {
        foreach (var (topic, (leaders, followers)) in topics)
            await AlterConfigs(
                new ConfigResource(ConfigResourceType.Topic, topic),
                SetOrDelete(LeaderReplicas, leaders),
                SetOrDelete(FollowerReplicas, followers)
            );
        foreach (var broker in brokers)
            await AlterConfigs(
                Broker(broker),
                SetOrDelete(LeaderRate, $"{rate}"),
                SetOrDelete(FollowerRate, $"{rate}")
            );
        context.Out.WriteLine($"The inter-broker throttle limit was set to {rate} B/s");
    }

    /// <summary>
    /// Throttles moves between the log directories of the given brokers to a rate in bytes per second.
    /// </summary>
    public async Task SetBetweenDirectories(IEnumerable<int> brokers, long rate)
    {
        foreach (var broker in brokers)
            await AlterConfigs(Broker(broker), SetOrDelete(DirectoryRate, $"{rate}"));
        context.Out.WriteLine($"The replica-alter-dir throttle limit was set to {rate} B/s");
    }

    public async Task Clear(IReadOnlyCollection<int> brokers, IReadOnlyCollection<string> topics)
    {
        context.Out.WriteLine(
            $"Clearing broker-level throttles on broker{(brokers.Count == 1 ? "" : "s")} {string.Join(',', brokers)}"
        );
        foreach (var broker in brokers)
            await AlterConfigs(
                Broker(broker),
                SetOrDelete(LeaderRate, null),
                SetOrDelete(FollowerRate, null),
                SetOrDelete(DirectoryRate, null)
            );
        context.Out.WriteLine(
            $"Clearing topic-level throttles on topic{(topics.Count == 1 ? "" : "s")} {string.Join(',', topics)}"
        );
        foreach (var topic in topics)
            await AlterConfigs(
                new ConfigResource(ConfigResourceType.Topic, topic),
                SetOrDelete(LeaderReplicas, null),
                SetOrDelete(FollowerReplicas, null)
            );
    }

    private static ConfigResource Broker(int id) => new(ConfigResourceType.Broker, $"{id}");

    /// <summary>A null or empty value deletes the config.</summary>
    private static ConfigChange SetOrDelete(string name, string? value) =>
        string.IsNullOrEmpty(value)
            ? new ConfigChange(name, ConfigOperation.Delete, null)
            : new ConfigChange(name, ConfigOperation.Set, value);

    private async Task AlterConfigs(ConfigResource resource, params ConfigChange[] changes)
    {
        var changesByResource = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>> { [resource] = changes };
        var results = await admin.AlterConfigs(changesByResource, cancellation: context.Cancelled);
        foreach (var result in results)
            result.ThrowIfFailed();
    }
}
