using System.Globalization;
using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;

namespace Ottla.Console.Access;

/// <param name="IntervalMs">The push interval.</param>
/// <param name="Metrics">
/// Comma-separated prefixes of metric names. `*` selects all metrics, and an empty value none.
/// </param>
/// <param name="Match">
/// Comma-separated client selectors, such as `client_id=REGEX`. An empty value matches all clients.
/// </param>
internal sealed record SubscriptionRow(string Name, int? IntervalMs, string Metrics, string Match);

/// <summary>
/// Manages client metrics subscriptions (KIP-714) with ListConfigResources, DescribeConfigs and
/// IncrementalAlterConfigs.
/// </summary>
internal sealed class SubscriptionsApi(ConsoleCluster cluster)
{
    private const string Interval = "interval.ms",
        Metrics = "metrics",
        Match = "match";

    public Task<Listing<SubscriptionRow>> List(HttpRequest request, CancellationToken cancellation) =>
        Listing.Of(ListAll(cancellation));

    public async Task<string> Alter(SubscriptionRow subscription, CancellationToken cancellation)
    {
        await AlterConfigs(
                subscription.Name,
                [
                    SetOrDelete(Interval, subscription.IntervalMs?.ToString(CultureInfo.InvariantCulture)),
                    SetOrDelete(Metrics, subscription.Metrics),
                    SetOrDelete(Match, subscription.Match),
                ],
                cancellation
            )
            .ConfigureAwait(false);
        return $"Saved subscription {subscription.Name}. Clients apply it with their next push.";
    }

    public async Task<string> Delete(NameRequest subscription, CancellationToken cancellation)
    {
        await AlterConfigs(
                subscription.Name,
                [SetOrDelete(Interval, null), SetOrDelete(Metrics, null), SetOrDelete(Match, null)],
                cancellation
            )
            .ConfigureAwait(false);
        return $"Deleted subscription {subscription.Name}.";
    }

    /// <summary>An empty value resets the config to its default.</summary>
    private static ConfigChange SetOrDelete(string name, string? value) =>
        string.IsNullOrEmpty(value)
            ? new ConfigChange(name, ConfigOperation.Delete, null)
            : new ConfigChange(name, ConfigOperation.Set, value);

    private async Task<IEnumerable<SubscriptionRow>> ListAll(CancellationToken cancellation)
    {
        var names = await cluster
            .Admin.ListConfigResources(ConfigResourceType.ClientMetrics, cancellation)
            .ConfigureAwait(false);
        if (names.Count == 0)
            return [];
        ConfigResource[] resources =
        [
            .. names.Select(name => new ConfigResource(ConfigResourceType.ClientMetrics, name)),
        ];
        var described = await cluster.Admin.DescribeConfigs(resources, cancellation).ConfigureAwait(false);
        return described.Select(subscription => new SubscriptionRow(
            subscription.Resource.Name,
            ParseInterval(ConfigValue(subscription, Interval)),
            ConfigValue(subscription, Metrics),
            ConfigValue(subscription, Match)
        ));
    }

    private static int? ParseInterval(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var ms) ? ms : null;

    private static string ConfigValue(ConfigDescription subscription, string name) =>
        subscription.Entries.FirstOrDefault(entry => entry.Name == name)?.Value ?? "";

    private async Task AlterConfigs(string name, ConfigChange[] changes, CancellationToken cancellation)
    {
        var resource = new ConfigResource(ConfigResourceType.ClientMetrics, name);
        var all = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>> { [resource] = changes };
        foreach (var result in await cluster.Admin.AlterConfigs(all, cancellation: cancellation).ConfigureAwait(false))
            result.ThrowIfFailed();
    }
}
