using Ottla.Protocol.Messages;

namespace Ottla.Client.Admin;

/// <summary>Converts between the public config types and protocol messages.</summary>
internal static class ConfigMessages
{
    public static ConfigDescription Describe(DescribeConfigsResponse.DescribeConfigsResult result) =>
        new(
            new ConfigResource((ConfigResourceType)result.ResourceType, result.ResourceName),
            result.ErrorCode,
            result.ErrorMessage,
            [.. result.Configs.Select(ToEntry)]
        );

    private static ConfigEntry ToEntry(DescribeConfigsResponse.DescribeConfigsResourceResult config)
    {
        // The protocol's default for a missing source is -1.
        var source = config.ConfigSource < 0 ? ConfigSource.Unknown : (ConfigSource)config.ConfigSource;
        var synonyms = config.Synonyms.Select(synonym => new ConfigSynonym(
            synonym.Name,
            synonym.Value,
            (ConfigSource)synonym.Source
        ));
        return new ConfigEntry(config.Name, config.Value, source, config.ReadOnly, config.IsSensitive)
        {
            Synonyms = [.. synonyms],
            Documentation = config.Documentation,
        };
    }

    public static IncrementalAlterConfigsRequest Of(
        IReadOnlyDictionary<ConfigResource, IReadOnlyList<ConfigChange>> changes,
        bool validateOnly
    ) =>
        new()
        {
            ValidateOnly = validateOnly,
            Resources =
            [
                .. changes.Select(resource => new IncrementalAlterConfigsRequest.AlterConfigsResource
                {
                    ResourceType = (sbyte)resource.Key.Type,
                    ResourceName = resource.Key.Name,
                    Configs =
                    [
                        .. resource.Value.Select(c => new IncrementalAlterConfigsRequest.AlterableConfig
                        {
                            Name = c.Name,
                            ConfigOperation = (sbyte)c.Operation,
                            Value = c.Value,
                        }),
                    ],
                }),
            ],
        };
}
