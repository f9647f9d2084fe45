using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;

namespace Ottla.Console.Topics;

/// <param name="Source">The config source, as display text.</param>
/// <param name="Own">Whether the value is an override on this resource, which can be deleted.</param>
internal sealed record ConfigRow(
    string Name,
    string? Value,
    string Source,
    bool Own,
    bool ReadOnly,
    bool Sensitive,
    string? Documentation
)
{
    /// <summary>A duration or a size with its unit, such as "7 days".</summary>
    public string? Readable => ConfigUnits.ToReadable(Name, Value);

    /// <summary>Set if the value can be typed with a unit.</summary>
    public string? Example => ConfigUnits.ExampleFor(Name);
}

/// <param name="Kind">`topic`, `broker` or `group`.</param>
/// <param name="Value">Null deletes the override.</param>
/// <param name="Of">The topic name, broker ID or group ID. It is empty for all brokers.</param>
/// <param name="MayDelete">The user has confirmed that the change can delete existing records.</param>
internal sealed record ConfigRequest(string Kind, string Of, string Name, string? Value, bool MayDelete = false);

/// <param name="Readable">A typed duration or size with its unit, or null if it has none.</param>
internal sealed record ConfigValueResponse(string? Readable);

/// <summary>
/// Describes and changes topic, broker and group configs with DescribeConfigs and IncrementalAlterConfigs.
/// </summary>
internal sealed class ConfigsApi(ConsoleCluster cluster)
{
    private const int AppliedChecksMax = 20;

    private static readonly TimeSpan _appliedCheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly RetentionGuard _retention = new(cluster);

    /// <summary>Shows how `value=` would be understood for the config `name=`.</summary>
    public static Task<ConfigValueResponse> Interpret(HttpRequest request, CancellationToken cancellation)
    {
        var name = request.RequiredQueryText("name");
        var plain = ConfigUnits.ToPlain(name, request.Query["value"].ToString());
        return Task.FromResult(new ConfigValueResponse(ConfigUnits.ToReadable(name, plain)));
    }

    public async Task<ConfigRow[]> Describe(HttpRequest request, CancellationToken cancellation)
    {
        var resource = ParseResource(request.RequiredQueryText("kind"), request.RequiredQueryText("of"));
        var results = await cluster
            .Admin.DescribeConfigs([resource], documentation: true, cancellation)
            .ConfigureAwait(false);
        var described = results[0];
        BrokerException.ThrowIf(described.Error, described.Message);
        return
        [
            .. described
                .Entries.OrderBy(entry => entry.Name, StringComparer.Ordinal)
                .Select(entry => new ConfigRow(
                    entry.Name,
                    entry.Value,
                    SourceLabel(entry.Source),
                    IsOverride(entry.Source, resource),
                    entry.IsReadOnly,
                    entry.IsSensitive,
                    entry.Documentation
                )),
        ];
    }

    public async Task<string> Alter(ConfigRequest request, CancellationToken cancellation)
    {
        request = request with { Value = ConfigUnits.ToPlain(request.Name, request.Value) };
        var change = new ConfigChange(
            request.Name,
            request.Value is null ? ConfigOperation.Delete : ConfigOperation.Set,
            request.Value
        );
        var resource = ParseResource(request.Kind, request.Of);
        if (
            !request.MayDelete
            && await _retention.DescribeLoss(resource, request.Name, request.Value, cancellation).ConfigureAwait(false)
                is { } loss
        )
            throw RefusedException.Conflict($"{loss} Nothing has changed yet.");
        var changes = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>> { [resource] = [change] };
        var results = await cluster.Admin.AlterConfigs(changes, cancellation: cancellation).ConfigureAwait(false);
        foreach (var result in results)
            result.ThrowIfFailed();

        // The returned message is also logged, so it must not quote a secret.
        var mayShowValue = await WaitUntilApplied(resource, request, cancellation).ConfigureAwait(false);
        var target = request.Of.Length == 0 ? "All brokers" : request.Of;
        if (request.Value is null)
            return $"{target}: reset {request.Name} to its default.";
        return mayShowValue ? $"{target}: set {request.Name} to {request.Value}." : $"{target}: set {request.Name}.";
    }

    /// <summary>
    /// Waits for the change, because brokers apply it shortly after the controller has responded, and the page reloads
    /// immediately.
    /// </summary>
    /// <returns>
    /// Whether the value may be logged. That is true only if the broker has reported the change, and the config is not
    /// sensitive. An unconfirmed value may be a secret.
    /// </returns>
    private async Task<bool> WaitUntilApplied(
        ConfigResource resource,
        ConfigRequest request,
        CancellationToken cancellation
    )
    {
        for (var attempt = 0; attempt < AppliedChecksMax; attempt++)
        {
            var described = await cluster
                .Admin.DescribeConfigs([resource], [request.Name], cancellation)
                .ConfigureAwait(false);
            if (described is not [{ Entries: [var entry] }])
                return false;
            var isOverride = IsOverride(entry.Source, resource);

            // Brokers hide a sensitive value, so it cannot be compared.
            var hasNewValue = isOverride && (entry.IsSensitive || entry.Value == request.Value);
            var isApplied = request.Value is null ? !isOverride : hasNewValue;
            if (isApplied)
                return !entry.IsSensitive;
            await Task.Delay(_appliedCheckInterval, cluster.Time, cancellation).ConfigureAwait(false);
        }

        return false;
    }

    private static ConfigResource ParseResource(string kind, string name) =>
        kind switch
        {
            "topic" => new ConfigResource(ConfigResourceType.Topic, name),
            "broker" => new ConfigResource(ConfigResourceType.Broker, name),
            "group" => new ConfigResource(ConfigResourceType.Group, name),
            _ => throw new RefusedException("The kind must be topic, broker or group."),
        };

    private static bool IsOverride(ConfigSource source, ConfigResource resource) =>
        source == OverrideSourceOf(resource);

    private static ConfigSource OverrideSourceOf(ConfigResource resource) =>
        resource.Type switch
        {
            ConfigResourceType.Topic => ConfigSource.DynamicTopic,
            ConfigResourceType.Group => ConfigSource.Group,
            _ when resource.Name.Length == 0 => ConfigSource.DynamicDefaultBroker,
            _ => ConfigSource.DynamicBroker,
        };

    private static string SourceLabel(ConfigSource source) =>
        source switch
        {
            ConfigSource.DynamicTopic => "this topic",
            ConfigSource.Group => "this group",
            ConfigSource.DynamicBroker => "this broker",
            ConfigSource.DynamicDefaultBroker => "all brokers",
            ConfigSource.StaticBroker => "server.properties",
            ConfigSource.Default => "default",
            _ => "unknown",
        };
}
