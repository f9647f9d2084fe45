using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Cli.Tools.ClusterAdmin;

/// <summary>
/// `ottla broker-api-versions`: which versions of which APIs each broker serves, and which of them this program would
/// use.
/// </summary>
internal sealed class BrokerApiVersions : OptionTool
{
    private readonly Option _server;
    private readonly Option _config;

    public BrokerApiVersions()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server(s) to use for bootstrapping",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _config = Parser.Value(
            "command-config",
            "String: command config property file",
            "Properties file for the admin client."
        );
        AddOutputOption();
    }

    protected override string Purpose => "This tool helps to retrieve broker version information.";

    protected override bool IsReadOnly(ParsedOptions options) => true;

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server);
        using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(_config), context);
        try
        {
            var table = new Table(
                ("BROKER", 0),
                ("API", 0),
                ("KEY", 0),
                ("MIN-VERSION", 0),
                ("MAX-VERSION", 0),
                ("USABLE", 0)
            );
            foreach (var node in (await admin.Nodes.Describe(cancellation: context.Cancelled)).Nodes)
            {
                var versions = await admin.Nodes.Versions(node.Id, context.Cancelled);
                if (context.Format != OutputFormat.Kafka)
                {
                    AddRows(table, node.Id, versions);

                    continue;
                }

                context.Out.WriteLine(
                    $"{node.Host}:{node.Port} (id: {node.Id} rack: {node.Rack ?? "null"} isFenced: {(node.IsFenced ? "true" : "false")}) -> ("
                );
                context.Out.WriteLine(string.Join(",\n", FormatApiLines(versions)));
                context.Out.WriteLine(")");
            }

            if (context.Format != OutputFormat.Kafka)
                table.Write(context);

            return 0;
        }
        catch (BrokerException failure)
        {
            context.Error.WriteLine(Failures.FormatWithExceptionName(failure));
            return 1;
        }
    }

    private static void AddRows(Table table, int brokerId, IReadOnlyList<ApiVersionRange> versions)
    {
        foreach (var (key, brokerVersions) in versions.OrderBy(api => api.Key))
        {
            var apiName = ApiMessages.Find((ApiKey)key)?.Name ?? "-";
            var usableVersion = HighestCommonVersion(key, brokerVersions) is { } version ? $"{version}" : "-";
            table.Add(
                $"{brokerId}",
                apiName,
                $"{key}",
                $"{brokerVersions.Min}",
                $"{brokerVersions.Max}",
                usableVersion
            );
        }
    }

    /// <summary>
    /// Formats one line per API, including broker APIs that this broker does not support. Unrecognized keys appear as
    /// UNKNOWN.
    /// </summary>
    private static IEnumerable<string> FormatApiLines(IReadOnlyList<ApiVersionRange> served)
    {
        var ranges = served.ToDictionary(a => a.Key, a => a.Versions);
        var knownBrokerKeys = ApiMessages.All.Where(a => a.ServedByBroker).Select(a => (short)a.Key);
        foreach (var key in ranges.Keys.Union(knownBrokerKeys).Order())
        {
            var knownApi = ApiMessages.Find((ApiKey)key);
            var name = knownApi is null ? $"UNKNOWN({key})" : $"{knownApi.Name}({key})";
            if (!ranges.TryGetValue(key, out var brokerVersions))
                yield return $"\t{name}: UNSUPPORTED";
            else if (knownApi is null)
                yield return $"\t{name}: {FormatRange(brokerVersions)}";
            else
            {
                var usable = HighestCommonVersion(key, brokerVersions) is { } usableVersion
                    ? $"{usableVersion}"
                    : "UNSUPPORTED";
                yield return $"\t{name}: {FormatRange(brokerVersions)} [usable: {usable}]";
            }
        }
    }

    /// <summary>The version that this client would use, or null if the ranges do not overlap.</summary>
    private static int? HighestCommonVersion(short key, VersionRange brokerVersions)
    {
        if (ApiMessages.Find((ApiKey)key) is not { StableVersions: var clientVersions })
            return null;
        var highest = Math.Min(brokerVersions.Max, clientVersions.Max);
        return highest >= Math.Max(brokerVersions.Min, clientVersions.Min) ? highest : null;
    }

    private static string FormatRange(VersionRange range) =>
        range.Min == range.Max ? $"{range.Min}" : $"{range.Min} to {range.Max}";
}
