using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Shares;

/// <summary>
/// `ottla dead-letters` checks a group's dead-letter topic, which holds the records that the group failed to process
/// (the letters). With --redrive, it appends those records to their original partitions again, so that they are
/// processed once more.
/// </summary>
/// <remarks>The exit status is 1 if the topic cannot be used or a record could not be redriven.</remarks>
internal sealed class DeadLettersTool : OptionTool
{
    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _group;
    private readonly Option _topic;
    private readonly Option _describe;
    private readonly Option _redrive;
    private readonly Option _fromBeginning;
    private readonly Option _maxMessages;

    public DeadLettersTool()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the client.");
        _group = Parser.Value(
            "group",
            "String: group",
            "The share group, or with --topic also a consumer group.",
            required: true
        );
        _topic = Parser.Value(
            "topic",
            "String: topic",
            "The DeadLetterTopic of a hosted .NET consumer or queue worker."
        );
        _describe = Parser.Flag(
            "describe",
            "Check the group's dead-letter topic, and count the letters that --redrive would send back."
        );
        _redrive = Parser.Flag(
            "redrive",
            "Append the records of the group's dead letters to their original partitions. Each is sent back once."
        );
        _fromBeginning = Parser.Flag("from-beginning", "Include the dead letters that were already sent back.");
        _maxMessages = Parser.Value("max-messages", "Long: count", "Stop after this many dead letters.");
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Checks the dead-letter topic of a share group or hosted consumer, and sends its letters back.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server);
        options.Require(_group);
        if (options.Has(_describe) == options.Has(_redrive))
            throw new UsageException("Command must include exactly one action: --describe or --redrive.");
        var redriveOptions = new RedriveOptions
        {
            Topic = options.Text(_topic),
            IsDryRun = options.Has(_describe),
            FromBeginning = options.Has(_fromBeginning),
            MaxRecords = options.Long(_maxMessages) ?? long.MaxValue,
        };
        if (redriveOptions.MaxRecords < 1)
            throw new UsageException("--max-messages must be at least 1.");
        var group = options.Text(_group)!;
        using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(_config), context);
        string? checkedTopic = null;
        try
        {
            // A topic given with --topic is not validated. Otherwise the share group's config names the topic.
            var topic = redriveOptions.Topic is { } name
                ? new(name, Problem: null)
                : await admin.DeadLetters.Describe(group, context.Cancelled);
            if (topic is null)
            {
                throw new ToolException(
                    $"Share group {group} has no dead-letter topic. Set its {DeadLetters.TopicConfig} with ottla "
                        + "configs. For a hosted .NET consumer, pass its DeadLetterTopic as --topic."
                );
            }

            if (topic.Problem is not null && redriveOptions.IsDryRun)
                throw new ToolException($"The dead-letter topic {topic.Name} cannot be used: {topic.Problem}.");
            if (topic.Problem is not null)
                context.Warn($"the dead-letter topic {topic.Name} gets no new letters: {topic.Problem}");
            if (redriveOptions is { IsDryRun: true, Topic: null })
                checkedTopic = topic.Name;
            // For --describe, this is a dry run that only counts.
            var result = await admin.DeadLetters.Redrive(group, redriveOptions, context.Cancelled);
            PrintResult(result, topic.Name, group, redriveOptions.IsDryRun, context);
            return result.Skipped == 0 ? 0 : 1;
        }
        catch (BrokerException missing) when (missing.Code == ErrorCode.GroupIdNotFound && checkedTopic is not null)
        {
            context.Out.WriteLine(
                $"{checkedTopic} accepts dead letters. Share group {group} does not exist until a member has joined."
            );
            return 0;
        }
        catch (BrokerException tooOld) when (tooOld.MissingFeature == KafkaFeature.GroupConfigs)
        {
            throw new ToolException(
                "The dead-letter topic of a share group needs Kafka 4.4 or later. "
                    + "For a hosted .NET consumer, pass its DeadLetterTopic as --topic."
            );
        }
        catch (BrokerException failed)
        {
            throw new ToolException(Failures.Message(failed));
        }
    }

    private static void PrintResult(RedriveResult result, string topic, string group, bool isDryRun, CliContext context)
    {
        context.Out.WriteLine(
            isDryRun
                ? $"{topic} has {result.Sent} dead letter(s) of group {group} that can be sent back."
                : $"Sent {result.Sent} record(s) of group {group} from {topic} back to the queue."
        );
        if (result.Skipped == 0)
            return;

        context.Error.WriteLine($"{result.Skipped} dead letter(s) cannot be sent back and stay in {topic}:");
        foreach (var reason in result.SkipReasons)
            context.Error.WriteLine($"  {reason}");
    }
}
