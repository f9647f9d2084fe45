using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Filters;
using Ottla.Cli.Tools.Warnings;
using Ottla.Log.Scrubbing;

namespace Ottla.Cli.Tools.Scrubbing;

/// <summary>
/// `ottla scrub` asks every broker to read its logs from disk now and to repair damaged data from other replicas. It
/// polls the brokers until they have finished.
/// </summary>
internal sealed class Scrub : OptionTool
{
    private const int PollsPerProgressLine = 10;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(500);

    private readonly Option _server;
    private readonly Option _config;
    private readonly TopicSelector _topics;
    private readonly Option _acceptLoss;

    public Scrub()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: host:port",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the client.");
        _topics = new(
            Parser,
            "String: topics",
            "Names or regular expressions, separated by commas. By default, all topics."
        );
        _acceptLoss = Parser.Flag(
            "accept-loss",
            "Gives up for good the damaged records that no online replica has. It needs --topic or --topics."
        );
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Reads all replicas from their disks, and repairs damage from other replicas. "
        + "The exit status is 1 if damage remains or a broker cannot be checked.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server);
        // In `--topics a b`, the word b would be ignored, and the user would believe that topic b was checked.
        if (options.Has(_topics.Topics) && options.StrayWords is [var stray, ..])
            throw new ToolException($"'{stray}' belongs to no option. Separate the names in --topics with commas.");
        var patterns = _topics.Pattern(options);
        var acceptsLoss = options.Has(_acceptLoss);
        if (acceptsLoss && patterns is null)
            throw new ToolException("--accept-loss deletes records, so name the topics with --topics.");
        using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(_config), context);
        var cluster = await admin.DescribeAll(context.Cancelled);
        var online = cluster.Brokers.Keys.ToHashSet();
        var offline = await admin.Nodes.ListFenced(context.Cancelled);
        IEnumerable<int> brokersToCheck = [.. online, .. offline];
        // An empty set means all topics.
        HashSet<string> topics = [];
        if (patterns is not null)
        {
            var filter = TopicFilter.WithQuantifiers(patterns);
            topics = [.. cluster.Topics.Keys.Where(filter.Accepts)];
            if (topics.Count == 0)
                throw new ToolException($"No topic matches {patterns}.");
            WarnOfUnmatchedNames(options, topics, context);
            await new FollowUpWarnings(admin, context).WarnOfHiddenTopics(filter.Accepts);
            brokersToCheck = topics
                .SelectMany(name => cluster.Topics[name].Partitions)
                .SelectMany(partition => partition.Replicas);
        }

        var scrubs = brokersToCheck
            .Intersect(online)
            .Order()
            .Select(broker => new BrokerScrubClient(admin, broker, topics, acceptsLoss))
            .ToList();
        await PollUntilFinished(scrubs, context);
        var isIntact = PrintSummary(scrubs, offline: [.. brokersToCheck.Except(online).Order()], context);
        return isIntact ? 0 : 1;
    }

    private void WarnOfUnmatchedNames(ParsedOptions options, HashSet<string> topics, CliContext context)
    {
        // Splitting could tear a regular expression apart, so only what looks like a name is checked.
        var names = options
            .All(_topics.Topics)
            .SelectMany(TopicFilter.SplitList)
            .Where(entry => entry.Length > 0 && entry.All(IsNameCharacter));
        var unmatched = names.Where(name => !topics.Any(TopicFilter.WithQuantifiers(name).Accepts));
        foreach (var name in unmatched.Union(_topics.Names(options).Except(topics)))
            context.Error.WriteLine($"Warning: no topic matches {name}.");
    }

    private static bool IsNameCharacter(char letter) =>
        char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-';

    private static async Task PollUntilFinished(List<BrokerScrubClient> scrubs, CliContext context)
    {
        for (var polls = 0; ; polls++)
        {
            foreach (var scrub in scrubs.Where(scrub => !scrub.IsFinished))
            {
                foreach (var line in await scrub.Poll(context.Cancelled))
                    context.Out.WriteLine($"Broker {scrub.Broker}: {line}.");
            }

            if (scrubs.TrueForAll(scrub => scrub.IsFinished))
                return;
            if (polls % PollsPerProgressLine == 0)
            {
                var progress = TotalProgress(scrubs);
                var repairs = progress.IsRunning ? "" : " Waiting for repairs.";
                context.Out.WriteLine(
                    $"Checked {FormatSize(progress.BytesRead)} of {FormatSize(progress.Bytes)}.{repairs}"
                );
            }

            context.Flush();
            await Task.Delay(_pollInterval, context.Time, context.Cancelled);
        }
    }

    /// <summary>Returns true if everything was checked and is intact.</summary>
    private static bool PrintSummary(List<BrokerScrubClient> scrubs, int[] offline, CliContext context)
    {
        var damage = scrubs
            .SelectMany(scrub => (scrub.Status?.Damage ?? []).Select(line => $"Broker {scrub.Broker}: {line}"))
            .ToList();
        var skipped = offline.Select(broker => $"Broker {broker} was not checked: it is offline.").ToList();
        foreach (var scrub in scrubs)
        {
            if (scrub.IncompleteReason is { } reason)
                skipped.Add($"Broker {scrub.Broker} was not fully checked: {reason.TrimEnd('.')}.");
        }

        foreach (var line in damage.Concat(skipped))
            context.Out.WriteLine(line);
        var summary = "No damage remains.";
        if (damage.Count > 0)
            summary = "Damage remains.";
        else if (skipped.Count > 0)
            summary = "The check is incomplete.";
        var fullyCheckedCount = scrubs.Count(scrub => scrub.IncompleteReason is null);
        context.Out.WriteLine(
            $"Checked {FormatSize(TotalProgress(scrubs).BytesRead)} on {fullyCheckedCount} broker(s). {summary}"
        );
        return damage.Count + skipped.Count == 0;
    }

    private static ScrubProgress TotalProgress(List<BrokerScrubClient> scrubs) =>
        scrubs.Aggregate(ScrubProgress.None, (sum, scrub) => sum.Plus(scrub.Status?.Progress ?? ScrubProgress.None));

    private static string FormatSize(long bytes) =>
        bytes < 1 << 20 ? $"{bytes:N0} bytes" : $"{bytes / (double)(1 << 20):N1} MiB";
}
