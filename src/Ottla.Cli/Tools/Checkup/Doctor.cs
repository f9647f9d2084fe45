using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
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

    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _connectUrl;
    private readonly Option _lag;
    private readonly Option _topic;
    private readonly Option _group;
    private readonly Option _timeout;
    private readonly Option _verbose;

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
        AddOutputOption();
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Explains what is wrong with a cluster, its clients and its groups. Changes nothing.";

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

        var properties = Clients.ReadProperties(options.Text(_config), context);
        var connection = Clients.CreateOptionsFrom(servers, properties, context);
        var request = new DiagnosisOptions(new Commands(servers, options.Text(_config)))
        {
            LagMax = options.Long(_lag),
            TimeoutMs = (int?)timeoutMs,
            Topic = options.Text(_topic),
            Group = options.Text(_group),
            MetricsToken = context.MetricsToken,
            Connect = options.Text(_connectUrl) is { } url ? CreateConnectMonitor(url, properties, context) : null,
        };

        var findings = await new RemoteDiagnosis(connection, Clients.CreatePlatform(context), request).Run(
            context.Cancelled
        );
        var printer = new FindingPrinter(context)
        {
            IsBrief = !options.Has(_verbose) && request is { Topic: null, Group: null },
            ShowsRules = options.Has(_verbose),
        };
        foreach (var finding in findings)
            printer.Print(finding);
        if (printer.HasShortened && context.IsTerminal)
            context.Out.WriteLine("Add --verbose to see these findings in full.");
        return findings.Any(finding => finding.Severity == Severity.Failure) ? 1 : 0;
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
