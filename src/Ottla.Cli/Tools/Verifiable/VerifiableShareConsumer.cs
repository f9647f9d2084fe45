using System.Text;
using System.Text.Json;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Shares;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Verifiable;

/// <summary>
/// `ottla verifiable-share-consumer`: consumes in a share group, and prints a JSON event for each poll and
/// acknowledgement.
/// </summary>
internal sealed class VerifiableShareConsumer : CommandTool
{
    private const int PollMs = 5_000;

    private static readonly CommandOption _topic = new(
        "topic",
        CommandOption.NoShortName,
        "The topic to consume from.",
        Required: true
    );
    private static readonly CommandOption _group = new(
        "group-id",
        CommandOption.NoShortName,
        "The share group id.",
        Required: true
    );
    private static readonly CommandOption _max = new(
        "max-messages",
        CommandOption.NoShortName,
        "Number of records to consume; -1 means no limit."
    )
    {
        IsInteger = true,
        Default = "-1",
    };
    private static readonly CommandOption _verbose = new(
        "verbose",
        CommandOption.NoShortName,
        "Print an event for each record.",
        TakesValue: false
    );

    /// <summary>Accepted, but without effect: the records of each poll are always acknowledged synchronously.</summary>
    private static readonly CommandOption _mode = new(
        "acknowledgement-mode",
        CommandOption.NoShortName,
        "auto (on the next poll), sync (immediately) or async."
    )
    {
        Choices = ["auto", "async", "sync"],
        Default = "auto",
    };
    private static readonly CommandOption _reset = new(
        "offset-reset-strategy",
        CommandOption.NoShortName,
        "Set where the group starts: earliest or latest."
    )
    {
        Choices = ["earliest", "latest"],
    };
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
            "verifiable-share-consumer",
            "Consumes a topic in a share group and prints JSON events for received and acknowledged records.",
            new Command("", "", _topic, _group, _max, _verbose, _mode, _reset, _config, _bootstrapServer)
        );

    protected override bool PrintsHelpWithoutArguments => true;

    protected override async Task<int> Run(ParsedCommand command, CliContext context)
    {
        var settings = command.Text(_config) is { } file ? PropertyList.ReadFile(file, context) : [];
        settings["bootstrap.servers"] = command.Text(_bootstrapServer)!;
        settings["group.id"] = command.Text(_group)!;
        var events = new JsonEventWriter(context);
        if (command.Text(_reset) is { } reset)
            await SetOffsetResetStrategy(settings, reset, events, context);
        await using (var consumer = Clients.CreateShareConsumer(settings, context))
        {
            events.Write("startup_complete");
            consumer.Subscribe([command.Text(_topic)!]);
            try
            {
                await Consume(command, consumer, events, context);
            }
            catch (OperationCanceledException)
            {
                // Disposing of the consumer acknowledges the records of the last poll.
            }
        }

        events.Write("shutdown_complete");
        return 0;
    }

    private static async Task SetOffsetResetStrategy(
        Dictionary<string, string> settings,
        string reset,
        JsonEventWriter events,
        CliContext context
    )
    {
        using var admin = Clients.CreateAdmin(settings["bootstrap.servers"], settings, context);
        var group = new ConfigResource(ConfigResourceType.Group, settings["group.id"]);
        var changes = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
        {
            [group] = [new ConfigChange("share.auto.offset.reset", ConfigOperation.Set, reset)],
        };
        foreach (var result in await admin.AlterConfigs(changes, cancellation: context.Cancelled))
            result.ThrowIfFailed();
        events.Write("offset_reset_strategy_set", json => json.WriteString("offsetResetStrategy", reset));
    }

    private static async Task Consume(
        ParsedCommand command,
        ShareConsumer consumer,
        JsonEventWriter events,
        CliContext context
    )
    {
        var maxRecords = command.Int(_max);
        var isUnlimited = maxRecords < 0;
        var consumedCount = 0;
        while (isUnlimited || consumedCount < maxRecords)
        {
            var polled = await consumer.Poll(PollMs, context.Cancelled);
            var records = isUnlimited ? polled : [.. polled.Take(maxRecords - consumedCount)];
            if (records.Count == 0)
                continue;
            consumedCount += records.Count;
            if (command.Has(_verbose))
            {
                foreach (var record in records)
                    ReportRecord(record, events);
            }

            events.Write("records_consumed", json => WriteOffsetsByPartition(records, json));

            // Records that were not reported are released. If the output has failed, none counts as reported.
            var reportedCount = events.HasOutputFailed ? 0 : records.Count;
            foreach (var unreported in polled.Skip(reportedCount))
                consumer.Acknowledge(unreported, AcknowledgeType.Release);
            if (events.HasOutputFailed)
                return;
            var results = await consumer.Commit(context.Cancelled);
            var firstError = results.Values.FirstOrDefault(error => error != ErrorCode.None);
            events.Write("offsets_acknowledged", json =>
            {
                WriteOffsetsByPartition(records, json);
                json.WriteBoolean("success", firstError == ErrorCode.None);
                if (firstError != ErrorCode.None)
                    json.WriteString("error", firstError.ProtocolName());
            });
        }
    }

    private static void ReportRecord(ConsumedRecord record, JsonEventWriter events) =>
        events.Write("record_data", json =>
        {
            json.WriteString("key", record.Key is { } key ? Encoding.UTF8.GetString(key.Span) : null);
            json.WriteString("value", record.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null);
            json.WriteString("topic", record.Topic);
            json.WriteNumber("partition", record.Partition);
            json.WriteNumber("offset", record.Offset.Value);
        });

    private static void WriteOffsetsByPartition(IReadOnlyList<ConsumedRecord> records, Utf8JsonWriter json)
    {
        json.WriteNumber("count", records.Count);
        json.WriteStartArray("partitions");
        foreach (var partition in records.GroupBy(r => (r.Topic, r.Partition)))
        {
            json.WriteStartObject();
            json.WriteString("topic", partition.Key.Topic);
            json.WriteNumber("partition", partition.Key.Partition);
            json.WriteNumber("count", partition.Count());
            json.WriteStartArray("offsets");
            foreach (var record in partition)
                json.WriteNumberValue(record.Offset.Value);
            json.WriteEndArray();
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
