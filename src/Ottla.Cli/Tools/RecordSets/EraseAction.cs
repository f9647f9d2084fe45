using Ottla.Cli.Options;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Erasing;
using Ottla.RecordSets.Reading;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>
/// `ottla records erase`. It writes nothing unless it has read every partition, and fails if it finds a key nowhere,
/// because that key is probably mistyped.
/// </summary>
internal sealed class EraseAction(
    ParsedCommand command,
    RecordSelection selection,
    ClusterClients cluster,
    CliContext context
)
{
    private readonly bool _isDryRun = !command.Has(RecordsOptions.Execute);

    public async Task Run()
    {
        var keys = ParseKeys();
        var topics = await selection.DescribeTopics();
        var configs = await ReadConfigs(topics);
        var locations = await Locate(keys, topics);
        var withValues = locations.FindAll(location => location.Values > 0);
        if (!_isDryRun)
            await WriteTombstones(withValues);
        foreach (var location in locations)
            context.Out.WriteLine($"{location.Partition}: {Describe(location)}");
        foreach (var topic in withValues.Select(location => location.Partition.Topic).Distinct())
            PrintDeadlines(configs[topic]);
        if (withValues.Count > 0)
        {
            context.Out.WriteLine(
                "An open transaction, a full disk, a stopped replica or a timestamp in the future delays the removal."
            );
            context.Out.WriteLine(
                "Apache Kafka starts it only when the partition gets another record after max.compaction.lag.ms."
            );
            context.Out.WriteLine("Backups, exports and other copies keep the records.");
        }

        if (_isDryRun && withValues.Count > 0)
            context.Out.WriteLine("Nothing was written. Add --execute to erase.");
        context.Flush();
        var missing = keys.Except(locations.Select(location => location.Key)).Select(key => key.Name).ToList();
        if (missing.Count > 0)
            throw new ToolException(
                $"No record has the key {string.Join(", ", missing)}. For binary keys, use --key-format or --key-hex."
            );
    }

    private List<ExactKey> ParseKeys()
    {
        var keys = command.All(RecordsOptions.Key).Distinct().Select(ExactKey.OfText).ToList();
        foreach (var text in command.All(RecordsOptions.KeyHex).Distinct())
        {
            var digits = text.StartsWith("0x", StringComparison.Ordinal) ? text[2..] : text;
            if (digits.Length % 2 != 0 || !digits.All(char.IsAsciiHexDigit))
                throw new ToolException($"--key-hex {text} must have pairs of hexadecimal digits.");
            keys.Add(ExactKey.OfBytes(Convert.FromHexString(digits)));
        }

        return keys.Count > 0 ? keys : throw new ToolException("Name the keys to erase with --key or --key-hex.");
    }

    /// <exception cref="ToolException">A topic is not known to be compacted.</exception>
    private async Task<Dictionary<string, ConfigDescription>> ReadConfigs(IReadOnlyList<TopicDescription> topics)
    {
        if (topics.FirstOrDefault(topic => topic.IsInternal) is { } internalTopic)
            throw new ToolException($"Topic {internalTopic.Name} is internal, and only brokers write to it.");
        var resources = topics.Select(topic => new ConfigResource(ConfigResourceType.Topic, topic.Name)).ToList();
        var configs = await cluster.Admin.DescribeConfigs(resources, context.Cancelled);
        if (configs.FirstOrDefault(config => config.Error != ErrorCode.None) is { } unreadable)
            throw new ToolException(
                $"Cannot check that {unreadable.Resource.Name} is compacted ({unreadable.Error.ProtocolName()}). "
                    + "That needs the DescribeConfigs permission. Nothing was written."
            );
        var uncompacted = configs
            .Where(config => !RemovalDeadlines.IsCompacted(config))
            .Select(config => config.Resource.Name)
            .ToList();
        if (uncompacted.Count > 0)
            throw new ToolException(
                $"A tombstone erases nothing in a topic that is not compacted: {NameList.Of(uncompacted)}. Nothing was "
                    + "written. Only retention and ottla delete-records remove records there."
            );
        return configs.ToDictionary(config => config.Resource.Name);
    }

    private async Task<List<KeyLocation>> Locate(List<ExactKey> keys, IReadOnlyList<TopicDescription> topics)
    {
        var lookup = await RangeLookup.Run(cluster.Admin, topics, new RecordBounds(), context.Cancelled);
        lookup.ThrowIfIncomplete();
        using var progress = new Progress("searching", "offsets", lookup.Ranges.Sum(range => range.Length), context);
        await using var consumer = cluster.CreateConsumer(IsolationLevel.ReadUncommitted);
        var locator = new KeyLocator(keys, selection.Decoder, selection.StopUnlessIgnored);
        return await locator.Find(cluster.CreateScan(consumer, lookup.Ranges, progress.Report), context.Cancelled);
    }

    private async Task WriteTombstones(List<KeyLocation> locations)
    {
        await using var producer = cluster.CreateProducer(command);
        var sender = new RecordSender<TopicPartition>(producer, context);
        if (await sender.Complete(SendAll) is { } stop)
            throw new ToolException(
                $"{stop}\nThe erasure needs {Amounts.Count(locations.Count, "tombstone")}. To complete it, run the same command again."
            );

        async Task SendAll()
        {
            foreach (var location in locations)
                await sender.Send(location.ToTombstone(), location.Partition, position: 0);
        }
    }

    private string Describe(KeyLocation location)
    {
        var key = context.EscapeName(location.Key.Name);
        if (location.Values == 0)
            return $"key {key} has only tombstones.";
        return $"key {key} has {Amounts.Count(location.Values, "value")}. {(_isDryRun ? "Would write" : "Wrote")} a tombstone.";
    }

    private void PrintDeadlines(ConfigDescription config)
    {
        var topic = config.Resource.Name;
        var deadlines = RemovalDeadlines.Of(config, context.Time.GetUtcNow());
        if (deadlines.Values is not { } values)
        {
            context.Out.WriteLine(
                $"{topic} has no max.compaction.lag.ms, so the values can stay for ever. Set it to get a deadline."
            );
            return;
        }

        var key = deadlines.Tombstone is { } tombstone
            ? $"and the key by {TypedTime.Format(tombstone)}"
            : "but the key stays";
        context.Out.WriteLine($"In {topic}, the values will be gone by {TypedTime.Format(values)}, {key}.");
        context.Out.WriteLine(
            "To make that sooner, lower max.compaction.lag.ms, min.compaction.lag.ms and, for the key, delete.retention.ms."
        );
    }
}
