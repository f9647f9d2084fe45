using System.Runtime.CompilerServices;
using Ottla.Broker.Cluster;
using Ottla.Broker.Security;
using Ottla.Configuration.Changes;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;
using Ottla.Metadata.Control;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using ConfigResource = Ottla.Metadata.Image.ConfigResource;

namespace Ottla.Broker.Configs;

/// <summary>
/// Validates changes of this broker's configs and of the cluster-wide defaults before they are sent to the controller.
/// </summary>
/// <remarks>
/// Only the broker knows its static configs, such as its directories, its thread counts and the settings that a change
/// interacts with.
/// </remarks>
internal sealed class BrokerConfigValidator(
    PublishedMetadata cluster,
    DynamicSettings settings,
    NodeSecurity security,
    DynamicLimits limits
)
{
    /// <summary>
    /// Awaiting this moves the caller to the thread pool if validation may read files. Await it before
    /// <see cref="Validate"/>, which must not load key stores on a thread that polls sockets.
    /// </summary>
    public ConfiguredTaskAwaitable SwitchToWorkerThread =>
        Task.CompletedTask.ConfigureAwait(
            ReadsFiles ? ConfigureAwaitOptions.ForceYielding : ConfigureAwaitOptions.None
        );

    private bool ReadsFiles =>
        security.Certificates.TlsByListener.Count > 0 || settings.Current.Config.Static.Providers is not null;

    /// <summary>Returns null if the changes are valid.</summary>
    /// <param name="name">The name of the broker resource: this broker's ID, or empty for the defaults.</param>
    /// <param name="changesOf">Computes the changes relative to a metadata image.</param>
    public ConfigRefusal? Validate(
        string name,
        Func<MetadataImage, ConfigResource, IReadOnlyList<ConfigChange>> changesOf
    )
    {
        if (ResourceNames.RefuseAlterAt(ConfigResourceType.Broker, name, cluster.Self) is { } refusal)
            return refusal;
        var image = cluster.Image;
        var resource = new ConfigResource(ConfigResourceType.Broker, name);
        var config = settings.Current.Config;
        var changes = changesOf(image, resource);
        var isClusterDefault = name.Length == 0;
        var outcome = BrokerChanges.Apply(
            config,
            isClusterDefault,
            image.Configs.Of(resource),
            changes,
            image.Features.IsElrEnabled
        );
        if (outcome.IsRefused)
            return new(outcome.Error, outcome.Message ?? "");
        if (CordonRules.Validate(image, resource, changes, outcome.Configs) is { } cordonError)
            return cordonError;

        if (isClusterDefault)
            return limits.Validate(image, outcome.Configs);

        // For a change to this broker's own configs, also check that the resulting security settings work.
        var after = config.With(config.Cluster, outcome.Configs);
        var securityProblem = security.Validate(after, [.. changes.Select(change => change.Name)]);
        if (securityProblem is null)
            return null;
        // The message could quote a secret that a config provider has resolved.
        return BrokerChanges.RedactResolvedValues(new(ErrorCode.InvalidRequest, Quote.Within(securityProblem)!), after);
    }
}
