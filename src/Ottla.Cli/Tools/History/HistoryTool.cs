using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.History;
using Ottla.Protocol.Extensions;

namespace Ottla.Cli.Tools.History;

/// <summary>`ottla history` shows the changes and trends that the brokers have recorded.</summary>
/// <remarks>It names what is missing on standard error. The exit status is 1 if a broker could not be asked.</remarks>
internal sealed class HistoryTool : CommandTool
{
    /// <summary>A day has a row for each quarter of an hour.</summary>
    private const int PointsMax = 100;

    /// <summary>Each of these has all topics of a broker, and a line needs few points.</summary>
    private const int DiskPointsMax = 20;

    private static readonly CommandOption _server = Value(
        "bootstrap-server",
        "The brokers to bootstrap from, as HOST:PORT,..."
    ) with
    {
        Required = true,
    };
    private static readonly CommandOption _config = Value("command-config", "Properties file for the admin client.");
    private static readonly CommandOption _topic = Value("topic", "Only this topic.");
    private static readonly CommandOption _group = Value("group", "Only this group.");
    private static readonly CommandOption _from = Value(
        "from",
        "The start of the period: 2026-01-31, 'yesterday 22:00+01:00', or 2h for two hours ago. The default zone is UTC."
    );
    private static readonly CommandOption _until = Value("until", "The end of the period. The default is now.");
    private static readonly CommandOption _at = Value("at", "Only this time, instead of a period.");
    private static readonly CommandOption[] _common = [_server, _config, _from, _until, Output];

    private static readonly Command _changes = new(
        "changes",
        "List who changed topics, configs, ACLs, users, quotas and groups. The default period is the whole history.",
        [.. _common, _topic, _group]
    );
    private static readonly Command _lag = new(
        "lag",
        "List the lag of groups. The default period is a day.",
        [.. _common, _at, _topic, _group]
    );
    private static readonly Command _topics = new(
        "topics",
        "List the size and the rates of topics. The default period is a day.",
        [.. _common, _at, _topic]
    );
    private static readonly Command _disk = new(
        "disk",
        "Show how fast disks and topic prefixes have grown, and when each disk would be full. The default period is a week.",
        _common
    );

    protected override int HelpStatus => 0;

    protected override bool PrintsHelpWithoutArguments => true;

    protected override CommandParser Parser { get; } =
        new(
            "ottla history",
            "Shows the changes and trends that the brokers have recorded.",
            _changes,
            _lag,
            _topics,
            _disk
        );

    protected override bool IsReadOnly(ParsedCommand command) => true;

    protected override async Task<int> Run(ParsedCommand command, CliContext context)
    {
        var request = RequestOf(command, context.Time.GetUtcNow());
        using var admin = Clients.CreateAdmin(command.Text(_server)!, command.Text(_config), context);
        var query = new HistoryQuery(context.Time);
        if (command.Command != _changes)
            await ChooseSamples(query, admin, request, command.Command == _disk ? DiskPointsMax : PointsMax, context);

        var histories = await query.Run(admin, request, context.Cancelled);
        var gaps = new HistoryGaps(histories);
        if (command.Command == _changes)
            HistoryTables.Changes(histories).Write(context);
        else if (command.Command == _lag)
            HistoryTables.Lags(histories).Write(context);
        else if (command.Command == _topics)
            HistoryTables.Topics(histories).Write(context);
        else
            WriteForecast(histories, context);

        context.Flush();
        foreach (var note in DescribeSamples(histories, request).Concat(gaps.Describe()))
            context.Error.WriteLine(note);
        return gaps.LacksBroker ? 1 : 0;
    }

    private static CommandOption Value(string name, string description) =>
        new(name, CommandOption.NoShortName, description);

    private static HistoryRequestBody RequestOf(ParsedCommand command, DateTimeOffset now)
    {
        if (command.Has(_at) && (command.Has(_from) || command.Has(_until)))
            throw new ToolException("--at cannot be combined with --from or --until.");

        var at = TimeOf(_at);
        var until = at ?? TimeOf(_until) ?? now;
        var usualPeriod =
            command.Command == _changes
                ? until - DateTimeOffset.UnixEpoch
                : TimeSpan.FromDays(command.Command == _disk ? 7 : 1);
        var from = at ?? TimeOf(_from) ?? until - usualPeriod;
        if (from > now)
            throw new ToolException(
                $"{TypedTime.Format(from)} is in the future. Add a date or a zone, as in 'yesterday 22:00+01:00'."
            );
        if (from > until)
            throw new ToolException($"--from {TypedTime.Format(from)} is after --until {TypedTime.Format(until)}.");

        // A broker whose clock is ahead has recorded changes in what is the future here.
        var isOpenEnded = command.Command == _changes && !command.Has(_until);
        var untilMs = Math.Min(until.ToUnixTimeMilliseconds(), now.ToUnixTimeMilliseconds());
        return new HistoryRequestBody
        {
            FromMs = Math.Max(0, from.ToUnixTimeMilliseconds()),
            ToMs = isOpenEnded ? HistoryMessages.EndOfTimeMs : untilMs,
            Topic = command.Text(_topic),
            Group = command.Text(_group),
            WantsChanges = command.Command == _changes,
            WantsJumps = command.Command == _changes,
            WantsLags = command.Command == _lag,
            WantsSizes = command.Command == _topics || command.Command == _disk,
        };

        DateTimeOffset? TimeOf(CommandOption option) =>
            command.Text(option) is { } text
                ? TypedTime.Parse(text, now)
                    ?? throw new ToolException(
                        $"--{option.Name} {text} is not a valid time. Examples are {TypedTime.Forms}."
                    )
                : null;
    }

    /// <summary>
    /// A young history gets a finer step than its period would. The start of the period moves accordingly.
    /// </summary>
    private static async Task ChooseSamples(
        HistoryQuery query,
        AdminClient admin,
        HistoryRequestBody request,
        int pointsMax,
        CliContext context
    )
    {
        var onlyGaps = new HistoryRequestBody { FromMs = request.FromMs, ToMs = request.ToMs };
        var beginMs = new HistoryGaps(await query.Run(admin, onlyGaps, context.Cancelled)).BeginMs;
        request.FromMs = Math.Clamp(beginMs - 1, request.FromMs, request.ToMs);
        Trends.ChooseSamples(request, pointsMax);
    }

    private static void WriteForecast(IReadOnlyList<BrokerHistory> histories, CliContext context)
    {
        HistoryTables.Disks(histories).Write(context);
        if (context.Format != OutputFormat.Json)
            context.Out.WriteLine();
        HistoryTables.Prefixes(histories).Write(context);
        context.Flush();
        context.Error.WriteLine(
            $"The forecast needs {Phrases.Duration(DiskForecast.CoveredMsMin)} of samples, and assumes that retention will not slow the growth."
        );
        if (!DiskForecast.OfDisks(histories).Any() && histories.Any(history => history.Body.Samples.Count > 0))
            context.Error.WriteLine("The disks are not listed, because that needs Describe on the cluster.");
    }

    private static IEnumerable<string> DescribeSamples(
        IReadOnlyList<BrokerHistory> histories,
        HistoryRequestBody request
    )
    {
        var samples = histories.SelectMany(history => history.Body.Samples).ToList();
        if (samples.Where(sample => sample.IntervalMs > request.StepMs).MaxBy(sample => sample.TimeMs) is { } coarse)
            yield return $"Up to {HistoryGaps.FormatTime(coarse.TimeMs)}, a value can be {Phrases.Duration(coarse.IntervalMs)} older than its time.";
        if (request.WantsLags && samples.FindLast(sample => sample.LacksGroups) is { } partial)
            yield return $"Some groups are missing, last at {HistoryGaps.FormatTime(partial.TimeMs)}, because a coordinator could not read their lag.";
    }
}
