using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Cli.Tools.Migration.Reading;
using Ottla.Cli.Tools.Migration.Rules;
using Ottla.Client.Admin;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Findings;
using Ottla.Runtime.Platform;
using StoredResourceType = Ottla.Configuration.Effective.ConfigResourceType;

namespace Ottla.Cli.Tools.Migration;

/// <summary>
/// `ottla migration-check` reports what replacing a node of Apache Kafka would refuse, lose or change.
/// </summary>
/// <remarks>
/// It runs beside the live node, takes no lock and changes nothing. Readers collect <see cref="MigrationFacts"/> from
/// the node's files and from the cluster, and rules without I/O turn them into findings.
/// </remarks>
internal sealed class MigrationCheck : OptionTool
{
    private const long MemoryBytesMin = 32 << 20;

    /// <summary>
    /// The readers sample what they cannot read in this time, so that the whole check takes a minute.
    /// </summary>
    private static readonly TimeSpan _readingTime = TimeSpan.FromSeconds(40);

    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _memory;
    private readonly Option _override;
    private readonly Option _container;

    public MigrationCheck()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "Also examines the running cluster, as HOST:PORT,... It works without a properties file."
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the client.");
        _memory = Parser.Value(
            "memory",
            "String: size",
            "The memory limit of Ottla's container or service, such as 2G. By default, that of this process."
        );
        _override = Parser.Value("override", "String: NAME=VALUE", "Sets a config, as for ottla start. Repeatable.");
        _container = Parser.Flag("container", "Reads the paths and variables of Kafka's container images.");
        AddOutputOption();
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "ottla migration-check [FILE.properties] reports what a move from Apache Kafka would refuse, lose or change. "
        + "Run it beside the node, with the user and the environment of its service. It changes nothing. The exit "
        + "status is 1 if there is a blocker.";

    /// <summary>A node's file may belong to another cluster than the variable's.</summary>
    protected override bool UsesCluster(ParsedOptions options) => options.StrayWords.Count == 0;

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        var startArguments = StartArgumentsOf(options);
        var servers = options.Text(_server);
        if (startArguments is null && servers is null)
            throw new UsageException("Name the node's properties file, --bootstrap-server, or both.");

        using var admin = servers is null ? null : CreateAdmin(servers, options.Text(_config), context);
        using var timeout = new CancellationTokenSource(_readingTime, context.Time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Cancelled);
        var commands = new Commands(servers ?? "HOST:PORT", options.Text(_config));
        var facts = new MigrationFacts(HeapBytesOf(options), context.Variables, commands)
        {
            Node = startArguments is null ? null : await Review(startArguments, context),
            PropertiesFile = options.StrayWords.Count > 0 ? options.StrayWords[0] : null,
            IsContainer = options.Has(_container),
        };

        // The cluster's requests are in flight while this thread reads the disk.
        var readingCluster = admin is null ? Task.CompletedTask : new ClusterReader(admin, facts).Read(deadline.Token);
        new NodeReader(context.Files, facts, context.Time).Read(countsProducers: admin is null, deadline.Token);
        await readingCluster;
        context.Cancelled.ThrowIfCancellationRequested();

        if (startArguments is not null)
            await ReviewStoredTlsConfigs(facts, startArguments, context);

        var report = MigrationRules.Apply(facts);
        if (startArguments is not null)
            await DropRefusedLines(report, facts.Node!, startArguments, context);

        new MigrationPrinter(context).Print(report, facts);
        return report.BlockerCount > 0 ? 1 : 0;
    }

    private static AdminClient CreateAdmin(string servers, string? configFile, CliContext context)
    {
        Clients.CheckAddress(servers);
        var connection = Clients.CreateOptions(servers, configFile, context);
        return new AdminClient(connection, Clients.CreatePlatform(context));
    }

    private static Task<StartReview> Review(string[] startArguments, CliContext context) =>
        context.ReviewStart?.Invoke(startArguments)
        ?? throw new ToolException("Only the ottla executable can check a properties file.");

    /// <summary>
    /// Validates the start with the stored TLS configs. If a node cannot use such a key store, it starts all the same,
    /// but serves the certificate from its properties.
    /// </summary>
    private static async Task ReviewStoredTlsConfigs(MigrationFacts facts, string[] startArguments, CliContext context)
    {
        // Only the metadata log has the passwords. The node's own configs come last, because they take precedence.
        var overrides =
            from config in facts.Disk.StoredConfigs ?? []
            where config.Type == StoredResourceType.Broker
            where config.Resource.Length == 0 || config.Resource == facts.Config["node.id"]?.Trim()
            where config.Name.StartsWith(ListenerConfigs.Prefix, StringComparison.Ordinal)
            where ListenerConfigs.BaseNameOf(config.Name).StartsWith("ssl.", StringComparison.Ordinal)
            where IsForListenerOfNode(config.Name)
            orderby config.Resource.Length
            select $"--override={config.Name}={config.Value}";
        if (!overrides.Any())
            return;

        var review = await Review([.. startArguments, .. overrides], context);
        facts.StoredTlsErrors = [.. review.AllErrors.Except(facts.Node!.AllErrors)];

        bool IsForListenerOfNode(string name) =>
            facts.Node!.Loaded.Draft!.Node.Listeners.Any(listener =>
                name.StartsWith(
                    $"{ListenerConfigs.Prefix}{listener.Name.ToLowerInvariant()}.",
                    StringComparison.Ordinal
                )
            );
    }

    /// <summary>Validates the start with the suggested lines, because a suggestion must not add a blocker.</summary>
    private static async Task DropRefusedLines(
        MigrationReport report,
        StartReview before,
        string[] startArguments,
        CliContext context
    )
    {
        var arguments = startArguments;
        foreach (var (name, value) in report.LinesToAdd.ToList())
        {
            string[] extended = [.. arguments, $"--override={name}={value}"];
            var after = await Review(extended, context);
            if (after.AllErrors.Except(before.AllErrors).FirstOrDefault() is { } error)
            {
                report.WithdrawLine(name, error);
                continue;
            }

            report.AddWarningsOfLine(name, [.. after.Warnings.Except(before.Warnings)]);
            (arguments, before) = (extended, after);
        }
    }

    /// <summary>The arguments with which the node would be started, or null if only a cluster is examined.</summary>
    private string[]? StartArgumentsOf(ParsedOptions options)
    {
        // The value of such an option would be taken for a file and be quoted, and it may be a password.
        if (options.All(_override).Any(setting => !setting.Contains('=', StringComparison.Ordinal)))
            throw new UsageException("--override takes NAME=VALUE.");
        if (options.StrayWords is [var first, var second, ..])
            throw new UsageException($"The check takes one properties file, but got {first} and {second}.");

        var overrides = options.All(_override).Select(setting => $"--override={setting}").ToList();
        if (options.Has(_container))
            return [.. options.StrayWords, .. overrides, "--container"];
        if (options.StrayWords.Count > 0)
            return [.. options.StrayWords, .. overrides];
        return overrides.Count == 0 ? null : throw new UsageException("--override needs a properties file.");
    }

    private long HeapBytesOf(ParsedOptions options)
    {
        if (options.Text(_memory) is not { } text)
            return ProcessMemory.HeapBytesMax;

        var size = text.Trim().ToUpperInvariant().TrimEnd('B').TrimEnd('I');
        var unitIndex = size.Length == 0 ? -1 : "KMGT".IndexOf(size[^1], StringComparison.Ordinal);
        var digits = unitIndex < 0 ? size : size[..^1].TrimEnd();
        var isNumber = double.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var n);
        var bytes = n * Math.Pow(1024, unitIndex + 1);
        if (!isNumber || !double.IsFinite(bytes) || bytes < MemoryBytesMin)
            throw new UsageException($"--memory {text} is invalid: it must be at least 32M, such as 512M or 2G.");

        return (long)(bytes * CapacityRules.HeapShare);
    }
}
