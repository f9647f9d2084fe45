using System.IO.Compression;
using Ottla.Cli.Formatters;
using Ottla.Cli.Tools.History;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.History;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Extensions;

namespace Ottla.Cli.Tools.Checkup;

/// <summary>The ZIP archive of `ottla doctor --bundle`, for a colleague or a bug report.</summary>
/// <remarks>It holds no secret and no record. What could not be read is named in its README.txt.</remarks>
internal sealed class Bundle(AdminClient admin, CliContext context)
{
    private const int TrendPointsMax = 48;

    private readonly Dictionary<string, ReadOnlyMemory<byte>> _files = [];

    /// <summary>Whole sentences about what the archive lacks.</summary>
    public List<string> Gaps { get; } = [];

    /// <param name="cluster">Null if the diagnosis has not reached the cluster.</param>
    public async Task<byte[]> Build(IReadOnlyList<Finding> findings, ClusterSnapshot? cluster)
    {
        Add("findings.txt", output => PrintFindings(findings, output));
        if (cluster is null)
            Gaps.Add("The cluster could not be examined, so there are only the findings.");
        else
            await AddCluster(cluster);

        Add("README.txt", PrintReadme);
        using var bytes = new MemoryStream();
        await using (var archive = new ZipArchive(bytes, ZipArchiveMode.Create, leaveOpen: true))
        {
            foreach (var (name, contents) in _files)
            {
                await using var entry = await archive.CreateEntry(name).OpenAsync(context.Cancelled);
                await entry.WriteAsync(contents, context.Cancelled);
            }
        }

        return bytes.ToArray();
    }

    private static void PrintFindings(IReadOnlyList<Finding> findings, CliContext output)
    {
        var printer = new FindingPrinter(output) { ShowsRules = true };
        foreach (var finding in findings)
            printer.Print(WithoutQuotes(finding));
    }

    /// <summary>The exception of a connector and the refusal of a schema can quote a record or a config.</summary>
    private static Finding WithoutQuotes(Finding finding)
    {
        var mayQuote = finding.Subjects.Any(subject => subject.Kind is SubjectKind.Connector or SubjectKind.Schema);
        var kept = finding with { Merged = [.. finding.Merged.Select(WithoutQuotes)] };
        return mayQuote ? kept with { Cause = null, Details = [] } : kept;
    }

    private async Task AddCluster(ClusterSnapshot cluster)
    {
        Add("versions.txt", BundleTables.Brokers(cluster));
        Add("partitions.txt", BundleTables.Partitions(cluster));
        Add("groups.txt", BundleTables.Groups(cluster));
        foreach (var broker in cluster.Brokers.Values)
        {
            if (broker.MetricsPage is { } page)
                _files[$"metrics-{broker.Id}.txt"] = page;
            else
                Gaps.Add(
                    $"The metrics of broker {broker.Id} are missing, because its ottla.http.listener is not set or could not be read."
                );
        }

        await TryRead("The features are missing", async () =>
            Add("features.txt", await BundleTables.Features(admin, context.Cancelled))
        );
        await TryRead("The configs are missing", async () =>
            Add("configs.txt", await BundleTables.Configs(admin, cluster, Gaps, context.Cancelled))
        );
        await TryRead("The history is missing", AddHistory);
    }

    private async Task AddHistory()
    {
        var query = new HistoryQuery(context.Time);
        var nowMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var changes = await query.Run(
            admin,
            new()
            {
                ToMs = HistoryMessages.EndOfTimeMs,
                WantsChanges = true,
                WantsJumps = true,
            },
            context.Cancelled
        );
        var gaps = new HistoryGaps(changes);
        Add("history-changes.txt", HistoryTables.Changes(changes));
        List<BrokerHistory> all = [.. changes];
        foreach (var (period, days) in ((string, int)[])[("day", 1), ("month", 30)])
        {
            var fromMs = Math.Clamp(gaps.BeginMs, nowMs - (days * TimeSpan.MillisecondsPerDay), nowMs);
            var request = new HistoryRequestBody
            {
                FromMs = fromMs,
                ToMs = nowMs,
                WantsLags = true,
                WantsSizes = true,
            };
            Trends.ChooseSamples(request, TrendPointsMax);
            var trends = await query.Run(admin, request, context.Cancelled);
            Add($"history-lag-{period}.txt", HistoryTables.Lags(trends));
            Add($"history-topics-{period}.txt", HistoryTables.Topics(trends));
            Add($"history-disks-{period}.txt", HistoryTables.Disks(trends));
            all.AddRange(trends);
        }

        Gaps.AddRange(new HistoryGaps(all).Describe());
    }

    private async Task TryRead(string gap, Func<Task> read)
    {
        try
        {
            await read();
        }
        catch (BrokerException failure)
        {
            Gaps.Add($"{gap}: {failure.Message.TrimEnd('.')}.");
        }
    }

    private void PrintReadme(CliContext output)
    {
        var now = HistoryGaps.FormatTime(context.Time.GetUtcNow().ToUnixTimeMilliseconds());
        output.Out.WriteLine(
            $"Written by ottla doctor {ProgramVersion.Text} at {now}, with what its user may describe."
        );
        output.Out.WriteLine(
            "It holds no passwords, keys or records. It does hold the names of hosts, users, topics and groups."
        );
        output.Out.WriteLine("Of dedicated controllers, it has only the findings.");
        foreach (var gap in Gaps)
            output.Out.WriteLine(gap);
    }

    private void Add(string name, Table table) => Add(name, table.Write);

    private void Add(string name, Action<CliContext> print)
    {
        var bytes = new MemoryStream();
        using var output = new CliContext(Stream.Null, bytes, Stream.Null)
        {
            Transport = context.Transport,
            Files = context.Files,
            Time = context.Time,
            Random = context.Random,
            Program = context.Program,
        };
        print(output);
        output.Flush();
        _files[name] = bytes.ToArray();
    }
}
