namespace Ottla.Conformance.Tests.Scenarios;

internal static class ConfigRequests
{
    public const sbyte TopicType = 2;
    public const sbyte BrokerType = 4;
    public const sbyte BrokerLoggerType = 8;
    public const sbyte ClientMetricsType = 16;
    public const sbyte GroupType = 32;

    public const sbyte DeleteOperation = 1;
    public const sbyte AppendOperation = 2;
    public const sbyte SubtractOperation = 3;

    /// <summary>Without config names, it describes all configs.</summary>
    public static DescribeConfigsRequest Describe(sbyte type, string name, params string[] configs) =>
        new()
        {
            Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = name,
                    ConfigurationKeys = configs is [] ? null : [.. configs],
                },
            ],
            IncludeSynonyms = true,
        };

    public static IncrementalAlterConfigsRequest Set(
        sbyte type,
        string name,
        string config,
        string? value,
        sbyte operation = 0
    ) =>
        new()
        {
            Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = name,
                    Configs =
                    [
                        new()
                        {
                            Name = config,
                            Value = value,
                            ConfigOperation = operation,
                        },
                    ],
                },
            ],
        };

    public static AlterConfigsRequest Replace(sbyte type, string name, string config, string? value) =>
        new()
        {
            Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = name,
                    Configs = [new() { Name = config, Value = value }],
                },
            ],
        };
}
