using Ottla.Broker.Cluster;
using Ottla.Broker.Configs;
using Ottla.Broker.Net;
using Ottla.Configuration.Changes;
using Ottla.Configuration.Effective;
using Ottla.Metadata.Image;
using Ottla.Metadata.Records;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using ConfigResource = Ottla.Metadata.Image.ConfigResource;

namespace Ottla.Broker.Handlers;

/// <summary>
/// DescribeConfigs, key 32, versions 1 to 4: returns the configs of topics, brokers, groups and client metrics
/// subscriptions, with their sources.
/// </summary>
/// <remarks>
/// v1: synonyms and sources (KIP-226). v3: types and documentation (KIP-569). A broker describes only itself, its own
/// loggers, and the cluster-wide defaults (the empty name).
/// A tagged field requests the <see cref="BrokerStatus"/>.
/// </remarks>
/// <param name="statusSource">Null on a controller listener.</param>
internal sealed class DescribeConfigs(
    PublishedMetadata cluster,
    DynamicSettings settings,
    BrokerLoggers loggers,
    BrokerStatusSource? statusSource,
    MemoryLedger memory,
    TimeProvider time
) : IHandler<DescribeConfigsRequest, DescribeConfigsResponse>
{
    /// <summary>A topic's configs with their synonyms and documentation, as objects and encoded.</summary>
    private const int BytesPerResource = 24 << 10;

    /// <summary>A smaller request never waits for memory.</summary>
    private const int UncountedResourcesMax = 16;

    private readonly ByteSemaphore _largeResponses = memory.CreateShare(memory.Budget.BuiltResponseBytes);

    public static VersionRange Versions => new(1, 4);

    public ValueTask<DescribeConfigsResponse?> Handle(DescribeConfigsRequest request, RequestContext context) =>
        request.Resources.Count > UncountedResourcesMax ? WaitAndDescribe(request, context) : new(Describe(request));

    private async ValueTask<DescribeConfigsResponse?> WaitAndDescribe(
        DescribeConfigsRequest request,
        RequestContext context
    )
    {
        var startedAt = time.GetTimestamp();
        var bytes = (long)request.Resources.Count * BytesPerResource;
        context.ResponseMemory = await _largeResponses.Take(bytes).ConfigureAwait(false);
        memory.Shortages.RecordWait(MemoryUse.BuiltResponses, startedAt);
        return Describe(request);
    }

    private DescribeConfigsResponse Describe(DescribeConfigsRequest request)
    {
        var response = new DescribeConfigsResponse();
        foreach (var resource in request.Resources)
        {
            var result = new DescribeConfigsResponse.DescribeConfigsResult
            {
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            };
            var configNames = resource.ConfigurationKeys is { Count: > 0 } keys ? keys : null;
            var entries = DescribeResource(
                (ConfigResourceType)resource.ResourceType,
                resource.ResourceName,
                configNames,
                out var error
            );
            result.ErrorCode = error.Code;
            result.ErrorMessage = error.Message ?? "";
            var statusRequest = BrokerStatusSource.RequestOf(resource);

            // A request for only the health may come from a user who must not see the configs.
            if (statusRequest is not { IsHealthOnly: true })
                result.Configs.AddRange(entries.Select(entry => ToResult(entry, request)));
            if (statusRequest is not null && statusSource is not null && error.Code == ErrorCode.None)
            {
                var status = statusSource.Collect(statusRequest);
                result.UnknownTags = [status.ToTag()];
                result.Configs.AddRange(LegacyHealthConfigs.Serve(status, configNames));
            }

            response.Results.Add(result);
        }

        return response;
    }

    private IReadOnlyList<ConfigEntry> DescribeResource(
        ConfigResourceType type,
        string resourceName,
        IReadOnlyCollection<string>? configNames,
        out ApiError error
    )
    {
        error = ApiError.Ok;
        if (ResourceNames.RefuseDescribe(type, resourceName, cluster.Self) is { } invalidResource)
        {
            error = new(invalidResource.Error, invalidResource.Message);
            return [];
        }

        var image = cluster.Image;
        var effectiveConfig = settings.Current.Config;
        switch (type)
        {
            case ConfigResourceType.Topic:
                if (TopicName.WhyInvalid(resourceName) is { } invalid)
                    error = new(ErrorCode.InvalidTopicException, invalid);
                else if (image.Topics.Find(resourceName) is null)
                    error = new(ErrorCode.UnknownTopicOrPartition);
                else
                    return effectiveConfig.DescribeTopic(
                        image.Configs.Of(ConfigResource.Topic(resourceName)),
                        configNames
                    );
                return [];
            case ConfigResourceType.Broker:
                if (resourceName.Length == 0)
                    return effectiveConfig.DescribeClusterDefaults(configNames);
                return effectiveConfig.DescribeBroker(configNames);
            case ConfigResourceType.ClientMetrics:
                return EffectiveConfig.DescribeClientMetrics(image.Configs.Of(new(type, resourceName)), configNames);
            case ConfigResourceType.Group:
                return effectiveConfig.DescribeGroup(image.Configs.Of(new(type, resourceName)), configNames);
            default:
                // BROKER_LOGGER. Unknown resource types were rejected above.
                return loggers.Describe(configNames);
        }
    }

    private static DescribeConfigsResponse.DescribeConfigsResourceResult ToResult(
        ConfigEntry entry,
        DescribeConfigsRequest request
    )
    {
        var result = new DescribeConfigsResponse.DescribeConfigsResourceResult
        {
            Name = entry.Name,
            Value = entry.Value,
            ReadOnly = entry.IsReadOnly,
            ConfigSource = (sbyte)entry.Source,
            IsSensitive = entry.IsSensitive,
            ConfigType = (sbyte)entry.Type,
            Documentation = request.IncludeDocumentation ? entry.Documentation : null,
        };
        if (!request.IncludeSynonyms)
            return result;
        foreach (var synonym in entry.Synonyms)
            result.Synonyms.Add(
                new()
                {
                    Name = synonym.Name,
                    Value = synonym.Value,
                    Source = (sbyte)synonym.Source,
                }
            );
        return result;
    }
}
