using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Diagnosis;
using Ottla.Diagnosis.Connectors;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Security.Settings;

namespace Ottla.Cli.Tools.Checkup;

/// <summary>`ottla doctor` explains what is wrong with a cluster, its applications or the connection to it.</summary>
/// <remarks>It changes nothing. The exit status is 1 if a finding is a failure.</remarks>
internal sealed class Doctor : OptionTool
{
    /// <summary>A smaller timeout is probably meant as seconds.</summary>
    private const int TimeoutMsMin = 1_000;

    /// <summary>A bundle is often made of a sick cluster, and names what has not responded in this time.</summary>
    private const int BundleTimeoutMs = 10_000;

    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _connectUrl;
    private readonly Option _lag;
    private readonly Option _topic;
    private readonly Option _group;
    private readonly Option _timeout;
    private readonly Option _verbose;
    private readonly Option _bundle;

    public Doctor()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the client.");
        _connectUrl = Parser.Value(
            "connect-url",
            "String: URL",
            "Checks this Kafka Connect cluster instead of the brokers' ottla.connect.url. The client properties "
                + "connect.basic.auth.user.info, connect.bearer.auth.token and connect.ssl.* apply."
        );
        _lag = Parser.Value(
            "lag",
            "Long: records",
            "Reports every lag above this. By default, a lag above 100,000 is reported unless it "
                + "is recent or shrinking."
        );
        _topic = Parser.Value(
            "topic",
            "String: topic",
            "Explains this topic in full, and omits what does not affect it."
        );
        _group = Parser.Value(
            "group",
            "String: group",
            "Explains this group in full, and omits what does not affect it."
        );
        _timeout = Parser.Value(
            "timeout",
            "Long: milliseconds",
            "The time limit for all checks. The default is 9000, or 13000 for a large cluster. "
                + "Measuring the progress of groups takes 6000."
        );
        _verbose = Parser.Flag("verbose", "Prints advice and long lists in full, with each finding's rule.");
        _bundle = Parser.Value(
            "bundle",
            "String: file",
            "Also writes a ZIP archive with the findings, versions, configs, metadata, metrics and history. It has no secret and no record."
        );
        AddOutputOption();
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Explains what is wrong with a cluster, its clients and its groups. Changes nothing.";

    protected override bool IsReadOnly(ParsedOptions options) => true;

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server);
        var servers = options.Text(_server)!;
        Clients.CheckAddress(servers);
        var timeoutMs = options.Long(_timeout);
        if (timeoutMs is < TimeoutMsMin or > int.MaxValue)
            throw new ToolException(
                $"--timeout {timeoutMs} is invalid: it must be from {TimeoutMsMin} to {int.MaxValue} milliseconds"
            );

        var bundleFile = options.Text(_bundle);
        if (bundleFile is not null && context.Files.Status(bundleFile) is not null)
            throw new ToolException($"{bundleFile} already exists. Choose another name for the bundle.");

        var properties = Clients.ReadProperties(options.Text(_config), context);
        var connection = Clients.CreateOptionsFrom(servers, properties, context);
        var request = new DiagnosisOptions(new Commands(servers, options.Text(_config)))
        {
            LagMax = options.Long(_lag),
            TimeoutMs = (int?)timeoutMs,
            Topic = options.Text(_topic),
            Group = options.Text(_group),
            MetricsToken = context.MetricsToken,
            KeepsMetrics = bundleFile is not null,
            Connect = options.Text(_connectUrl) is { } url ? CreateConnectMonitor(url, properties, context) : null,
        };

        ClusterSnapshot? snapshot = null;
        var diagnosis = new RemoteDiagnosis(connection, Clients.CreatePlatform(context), request)
        {
            OnSnapshot = read => snapshot = read,
        };
        var findings = await diagnosis.Run(context.Cancelled);
        var printer = new FindingPrinter(context)
        {
            IsBrief = !options.Has(_verbose) && request is { Topic: null, Group: null },
            ShowsRules = options.Has(_verbose),
        };
        foreach (var finding in findings)
            printer.Print(finding);
        if (printer.HasShortened && context.IsTerminal)
            context.Out.WriteLine("Add --verbose to see these findings in full.");
        if (bundleFile is not null)
            await WriteBundle(bundleFile, connection, findings, snapshot, context);
        return findings.Any(finding => finding.Severity == Severity.Failure) ? 1 : 0;
    }

    private static async Task WriteBundle(
        string file,
        ClientOptions connection,
        IReadOnlyList<Finding> findings,
        ClusterSnapshot? snapshot,
        CliContext context
    )
    {
        context.Flush();
        using var admin = new AdminClient(
            connection with
            {
                ApiTimeoutMs = BundleTimeoutMs,
                RequestTimeoutMs = BundleTimeoutMs,
            },
            Clients.CreatePlatform(context)
        );
        var bundle = new Bundle(admin, context);
        var archive = await bundle.Build(findings, snapshot);
        try
        {
            context.Files.Replace(Path.GetFullPath(file), archive);
        }
        catch (IOException failure)
        {
            throw new ToolException($"Cannot write the bundle {file}: {failure.Message}");
        }

        bundle.Gaps.ForEach(context.Error.WriteLine);
        context.Error.WriteLine($"Wrote the bundle {file}.");
    }

    private static ConnectMonitor CreateConnectMonitor(
        string url,
        Dictionary<string, string> properties,
        CliContext context
    )
    {
        try
        {
            var endpoint = ConnectEndpoint.OfTool(url, properties.GetValueOrDefault, context.Security);
            return new ConnectMonitor(endpoint, Clients.CreatePlatform(context));
        }
        catch (SecurityConfigException invalid)
        {
            throw new ToolException(invalid.Message);
        }
    }
}
