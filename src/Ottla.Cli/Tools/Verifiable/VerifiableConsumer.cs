using System.Text;
using System.Text.Json;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Consuming;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Verifiable;

/// <summary>
/// `ottla verifiable-consumer`: consumes in a group, and prints a JSON event for each assignment, poll and commit.
/// </summary>
internal sealed class VerifiableConsumer : CommandTool
{
    private const int PollMs = 60_000;
    private const string RangeAssignor = "org.apache.kafka.clients.consumer.RangeAssignor";

    private static readonly CommandOption _topic = new(
        "topic",
        CommandOption.NoShortName,
        "The topic to consume from.",
        Required: true
    );
    private static readonly CommandOption _protocol = new(
        "group-protocol",
        CommandOption.NoShortName,
        "classic or consumer."
    )
    {
        Default = "classic",
    };
    private static readonly CommandOption _remoteAssignor = new(
        "group-remote-assignor",
        CommandOption.NoShortName,
        "The server-side assignor, for the consumer protocol."
    );
    private static readonly CommandOption _group = new(
        "group-id",
        CommandOption.NoShortName,
        "The consumer group id.",
        Required: true
    );
    private static readonly CommandOption _instance = new(
        "group-instance-id",
        CommandOption.NoShortName,
        "Join as a static member with this instance id."
    );
    private static readonly CommandOption _maxMessages = new(
        "max-messages",
        CommandOption.NoShortName,
        "Number of records to consume; -1 means no limit."
    )
    {
        IsInteger = true,
        Default = "-1",
    };
    private static readonly CommandOption _sessionTimeout = new(
        "session-timeout",
        CommandOption.NoShortName,
        "Session timeout in ms, for the classic protocol."
    )
    {
        IsInteger = true,
    };
    private static readonly CommandOption _verbose = new(
        "verbose",
        CommandOption.NoShortName,
        "Print an event for each record.",
        TakesValue: false
    );
    private static readonly CommandOption _autoCommit = new(
        "enable-autocommit",
        CommandOption.NoShortName,
        "Commit offsets automatically.",
        TakesValue: false
    );
    private static readonly CommandOption _resetPolicy = new(
        "reset-policy",
        CommandOption.NoShortName,
        "Where to start if there is no committed offset."
    )
    {
        Default = "earliest",
    };
    private static readonly CommandOption _strategy = new(
        "assignment-strategy",
        CommandOption.NoShortName,
        "The assignor, for the classic protocol."
    )
    {
        Default = RangeAssignor,
    };
    private static readonly CommandOption _oldConfig = new(
        "consumer.config",
        CommandOption.NoShortName,
        "Deprecated: use --command-config."
    );
    private static readonly CommandOption _config = new(
        "command-config",
        CommandOption.NoShortName,
        "Properties file for the consumer."
    );
    private static readonly CommandOption _bootstrapServer = new(
        "bootstrap-server",
        CommandOption.NoShortName,
        "The brokers to bootstrap from, as HOST:PORT,...",
        Required: true
    );

    /// <summary>The tool has no subcommands, so its only command has an empty name and description.</summary>
    protected override CommandParser Parser { get; } =
        new(
            "verifiable-consumer",
            "Consumes a topic in a group and prints JSON events for assigned and revoked partitions, records and commits.",
            new Command(
                "",
                "",
                _topic,
                _protocol,
                _remoteAssignor,
                _group,
                _instance,
                _maxMessages,
                _sessionTimeout,
                _verbose,
                _autoCommit,
                _resetPolicy,
                _strategy,
                _oldConfig,
                _config,
                _bootstrapServer
            )
        );

    protected override bool PrintsHelpWithoutArguments => true;

    protected override async Task<int> Run(ParsedCommand command, CliContext context)
    {
        var events = new JsonEventWriter(context);
        await using (var consumer = Clients.CreateConsumer(BuildConsumerProperties(command, context), context))
        {
            events.Write("startup_complete");
            consumer.Subscribe([command.Text(_topic)!], new RebalanceListener(events));
            try
            {
                await Consume(command, consumer, events, context);
            }
            catch (OperationCanceledException)
            {
                // An interrupt is the normal way to stop this tool. Disposing of the consumer leaves the group.
            }

            events.Write("shutdown_requested");
        }

        events.Write("shutdown_complete");
        return 0;
    }

    private static async Task Consume(
        ParsedCommand command,
        Consumer consumer,
        JsonEventWriter events,
        CliContext context
    )
    {
        var maxRecords = command.Int(_maxMessages);
        var isUnlimited = maxRecords < 0;
        var consumedCount = 0;
        while (isUnlimited || consumedCount < maxRecords)
        {
            var polled = await consumer.Poll(PollMs, context.Cancelled);
            var records = isUnlimited ? polled : [.. polled.Take(maxRecords - consumedCount)];
            if (records.Count == 0)
                continue;
            consumedCount += records.Count;
            ReportRecords(records, command.Has(_verbose), events);

            // Records that were not reported must not be committed. If the output has failed, none counts as reported.
            var reportedCount = events.HasOutputFailed ? 0 : records.Count;
            consumer.Rewind(polled.Skip(reportedCount));
            if (events.HasOutputFailed)
                return;
            if (!command.Has(_autoCommit))
                await Commit(consumer, records, events, context);
        }
    }

    private static void ReportRecords(IReadOnlyList<ConsumedRecord> records, bool isVerbose, JsonEventWriter events)
    {
        if (isVerbose)
        {
            foreach (var record in records)
                events.Write("record_data", json => WriteRecord(record, json));
        }

        events.Write("records_consumed", json =>
        {
            json.WriteNumber("count", records.Count);
            json.WriteStartArray("partitions");
            foreach (var partition in records.GroupBy(r => (r.Topic, r.Partition)))
            {
                json.WriteStartObject();
                json.WriteString("topic", partition.Key.Topic);
                json.WriteNumber("partition", partition.Key.Partition);
                json.WriteNumber("count", partition.Count());
                json.WriteNumber("minOffset", partition.First().Offset.Value);
                json.WriteNumber("maxOffset", partition.Last().Offset.Value);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private static void WriteRecord(ConsumedRecord record, Utf8JsonWriter json)
    {
        json.WriteString("key", record.Key is { } key ? Encoding.UTF8.GetString(key.Span) : null);
        json.WriteString("value", record.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null);
        json.WriteString("topic", record.Topic);
        json.WriteNumber("partition", record.Partition);
        json.WriteNumber("offset", record.Offset.Value);
    }

    private static async Task Commit(
        Consumer consumer,
        IReadOnlyList<ConsumedRecord> records,
        JsonEventWriter events,
        CliContext context
    )
    {
        var offsets = records
            .GroupBy(r => new TopicPartition(r.Topic, r.Partition))
            .ToDictionary(p => p.Key, p => p.Last().Offset + 1);
        BrokerException? commitError = null;
        try
        {
            await consumer.Commit(offsets, context.Cancelled);
        }
        catch (BrokerException failed)
        {
            commitError = failed;
        }

        events.Write("offsets_committed", json =>
        {
            json.WriteStartArray("offsets");
            foreach (var (partition, offset) in offsets)
            {
                json.WriteStartObject();
                json.WriteString("topic", partition.Topic);
                json.WriteNumber("partition", partition.Partition);
                json.WriteNumber("offset", offset.Value);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteBoolean("success", commitError is null);
            if (commitError is not null)
                json.WriteString("error", commitError.Message);
        });
    }

    private static Dictionary<string, string> BuildConsumerProperties(ParsedCommand command, CliContext context)
    {
        var file = command.Text(_config) ?? command.Text(_oldConfig);
        var settings = file is null ? [] : PropertyList.ReadFile(file, context);
        settings["bootstrap.servers"] = command.Text(_bootstrapServer)!;
        settings["group.id"] = command.Text(_group)!;
        settings["group.protocol"] = command.Text(_protocol)!;
        settings["enable.auto.commit"] = command.Has(_autoCommit) ? "true" : "false";
        settings["auto.offset.reset"] = command.Text(_resetPolicy)!;
        if (command.Text(_instance) is { } instance)
            settings["group.instance.id"] = instance;
        if (command.Text(_remoteAssignor) is { } remote)
            settings["group.remote.assignor"] = remote;
        // The remaining settings apply only to the classic protocol.
        if (settings["group.protocol"].Equals("consumer", StringComparison.OrdinalIgnoreCase))
            return settings;
        settings["partition.assignment.strategy"] = command.Text(_strategy)!;
        if (command.Text(_sessionTimeout) is { } session)
            settings["session.timeout.ms"] = session;
        return settings;
    }

    private sealed class RebalanceListener(JsonEventWriter events) : IRebalanceListener
    {
        public ValueTask Assigned(IReadOnlyCollection<TopicPartition> partitions) =>
            ReportPartitions("partitions_assigned", partitions);

        public ValueTask Revoked(IReadOnlyCollection<TopicPartition> partitions) =>
            ReportPartitions("partitions_revoked", partitions);

        private ValueTask ReportPartitions(string name, IReadOnlyCollection<TopicPartition> partitions)
        {
            events.Write(name, json =>
            {
                json.WriteStartArray("partitions");
                foreach (var partition in partitions)
                    WritePartition(partition, json);
                json.WriteEndArray();
            });
            return default;
        }

        private static void WritePartition(TopicPartition partition, Utf8JsonWriter json)
        {
            json.WriteStartObject();
            json.WriteString("topic", partition.Topic);
            json.WriteNumber("partition", partition.Partition);
            json.WriteEndObject();
        }
    }
}
