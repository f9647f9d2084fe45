using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Extensions;

namespace Ottla.Cli.Tools.Monitoring;

/// <summary>
/// `ottla clients` lists the clients that are connected to the brokers, and the topics that they use. If the list is
/// incomplete, it prints the reasons (the report's gaps) and exits with status 1.
/// </summary>
internal sealed class ClientsTool : OptionTool
{
    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _topic;

    public ClientsTool()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: host:port",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the admin client.");
        _topic = Parser.Value("topic", "String: topic", "List only the clients that have written or read this topic.");
        AddOutputOption();
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Lists the connections to the brokers, and the topics that they have recently written or read.";

    protected override bool IsReadOnly(ParsedOptions options) => true;

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server);
        using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(_config), context);
        try
        {
            var report = await ClientQuery.Run(admin, options.Text(_topic), context.Cancelled);
            TableOf(report.Rows).Write(context);
            foreach (var gap in report.Gaps)
                context.Error.WriteLine(gap);
            return report.Gaps.Length == 0 ? 0 : 1;
        }
        catch (BrokerException failed)
        {
            throw new ToolException(Failures.Message(failed));
        }
    }

    private static Table TableOf(ClientRow[] rows)
    {
        string[] columns =
        [
            "TOPIC",
            "ACCESS",
            "BYTES-PER-SEC",
            "IDLE-SEC",
            "PRINCIPAL",
            "CLIENT-ID",
            "SOFTWARE",
            "HOST",
            "PORT",
            "BROKER",
            "STATE",
        ];
        var table = new Table([.. columns.Select(name => (name, name.Length))]);
        foreach (var row in rows)
        {
            string[] topicCells = row.Topic is null
                ? ["-", "-", "-", "-"]
                : [row.Topic, row.Writes ? "write" : "read", $"{row.BytesPerSecond}", $"{row.IdleMs / 1000}"];
            var (port, state) = row.IsClosed ? ("-", "closed") : ($"{row.Port}", "open");
            table.Add([
                .. topicCells,
                row.Principal,
                OrDash(row.ClientId),
                OrDash(row.Software),
                row.Host,
                port,
                $"{row.Broker}",
                state,
            ]);
        }

        return table;
    }

    private static string OrDash(string text) => text.Length == 0 ? "-" : text;
}
