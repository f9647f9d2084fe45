using System.Globalization;
using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Gathering;
using Ottla.Protocol.Primitives;
using StoredResourceType = Ottla.Configuration.Effective.ConfigResourceType;

namespace Ottla.Cli.Tools.Migration.Reading;

/// <summary>Reads the brokers' configs, and the dynamic configs of the cluster.</summary>
internal sealed class ConfigsReader(ClusterScope scope)
{
    /// <summary>A topic's description has about 4 KiB, so a response stays near 2 MiB.</summary>
    private const int ResourcesPerRequest = 500;

    private readonly List<StoredConfig> _stored = [];

    public async Task Read()
    {
        var brokers = scope.Metadata.Brokers.Keys;
        await Task.WhenAll(
            brokers.Select(broker =>
                scope.Read("the brokers' configs", RequiredPermission.DescribeClusterConfigs, () => ReadBroker(broker))
            )
        );
        await scope.Read("the configs of groups", RequiredPermission.DescribeClusterConfigs, ReadGroups);
        await scope.Read("the configs of topics", RequiredPermission.DescribeTopicConfigs, ReadTopics);
        lock (_stored)
            scope.Facts.Cluster.StoredConfigs = [.. _stored.Distinct()];
    }

    private async Task ReadBroker(int broker)
    {
        var id = broker.ToString(CultureInfo.InvariantCulture);
        var described = await scope.Admin.DescribeConfigs([new(ConfigResourceType.Broker, id)], scope.Deadline);
        BrokerException.ThrowIf(described[0].Error, described[0].Message);

        // A hidden value still shows that its config is set.
        var entries = described[0].Entries;
        var configured = entries.Where(entry => entry.Source != ConfigSource.Default).DistinctBy(entry => entry.Name);
        lock (_stored)
        {
            scope.Facts.BrokerConfigs[broker] = configured.ToDictionary(
                entry => entry.Name,
                entry => entry.Value ?? ""
            );
            AddStored(StoredResourceType.Broker, id, entries, ConfigSource.DynamicBroker);
            AddStored(StoredResourceType.Broker, "", entries, ConfigSource.DynamicDefaultBroker);
        }
    }

    private async Task ReadGroups()
    {
        try
        {
            var groups = await scope.Admin.ListConfigResources(ConfigResourceType.Group, scope.Deadline);
            await ReadAll(ConfigResourceType.Group, groups, ConfigSource.Group, "group");
        }
        catch (BrokerException unsupported) when (unsupported.Code == ErrorCode.UnsupportedVersion)
        {
            // Brokers before Kafka 4.1 cannot list them, and those before 4.0 have none.
        }
    }

    private Task ReadTopics() =>
        ReadAll(ConfigResourceType.Topic, scope.Metadata.Topics.Keys, ConfigSource.DynamicTopic, "topic");

    private async Task ReadAll(ConfigResourceType type, IEnumerable<string> names, ConfigSource source, string noun)
    {
        List<string> denied = [];
        foreach (var chunk in names.Select(name => new ConfigResource(type, name)).Chunk(ResourcesPerRequest))
        {
            var described = await scope.Admin.DescribeConfigs(chunk, scope.Deadline);
            denied.AddRange(described.Where(result => result.Error.IsDenial()).Select(result => result.Resource.Name));
            foreach (var failed in described.Where(HasFailed))
                scope.Facts.Skip(
                    $"the configs of {noun} {failed.Resource.Name}",
                    $"the broker returned {failed.Error.ProtocolName()}"
                );
            lock (_stored)
            {
                foreach (var result in described)
                    AddStored((StoredResourceType)type, result.Resource.Name, result.Entries, source);
            }
        }

        if (denied.Count > 0)
            scope.Facts.Skip($"the configs of {Phrases.Named(noun, denied)}", SkipReasons.Lacks("DescribeConfigs"));

        static bool HasFailed(ConfigDescription result) =>
            result.Error is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition) && !result.Error.IsDenial();
    }

    private void AddStored(
        StoredResourceType type,
        string resource,
        IEnumerable<ConfigEntry> entries,
        ConfigSource source
    )
    {
        foreach (var entry in entries.Where(entry => entry.Source == source))
            _stored.Add(new StoredConfig(type, resource, entry.Name, entry.Value));
    }
}
