using Ottla.Cli;
using Ottla.Cli.Options;
using Ottla.Client.Settings;
using Ottla.Configuration.Settings;
using Ottla.Console;
using Ottla.Lab;
using Ottla.Network;
using Ottla.Runtime.Platform;
using Ottla.Security.Tls;
using Ottla.Web;

namespace Ottla.StandaloneConsole;

/// <summary>
/// The web console of `ottla lab`, which runs a local cluster for experiments with failures. The console runs in the
/// lab's process instead of a node's, so it can kill nodes and stays up when they die. A random token in its URL
/// authorizes these actions.
/// </summary>
internal static class LabConsole
{
    private const string Host = "127.0.0.1";

    /// <summary>The nodes' own consoles use 8080 to 8088, and their registries use the ports from 8181.</summary>
    private const int PreferredPort = 8090;

    public static LabWindow Open(LabView lab, CliContext context)
    {
        var token = Machine.NewToken();
        var servers = BootstrapServers.Parse(lab.BootstrapServers);
        var logs = new LogSink(context.Time, Microsoft.Extensions.Logging.LogLevel.None);
        var web = Listen(context, logs);
        var options = new ConsoleOptions(
            () => servers,
            new NetworkPlatform(context.Transport, context.Time, context.Random)
        )
        {
            Lab = new LabControls(() => lab.Nodes, lab.Run, token),
            Registry = new(() => new(lab.RegistryUrl), IsOwn: true),
        };
        if (lab.SecuredNodeFile is { } file)
            options = WithLogin(options, PropertyList.ReadFile(file, context), context);
        web.Begin(() => new Routes().AddConsole(options, logs));
        // A URL fragment stays in the browser, so the token appears in no log and no Referer header.
        return new LabWindow($"http://{Host}:{web.Port}/live#{token}", web);
    }

    /// <summary>Listens on the preferred port, or on any free port if that one is in use.</summary>
    private static WebServer Listen(CliContext context, LogSink logs)
    {
        try
        {
            return WebServer.Listen(context.Transport, Host, PreferredPort, context.Time, logs);
        }
        catch (IOException)
        {
            return WebServer.Listen(context.Transport, Host, 0, context.Time, logs);
        }
    }

    /// <summary>
    /// Makes the console of a secured lab require a Kafka user's login. Other users of this machine can reach the
    /// console, so it must not connect with the lab's admin identity.
    /// </summary>
    private static ConsoleOptions WithLogin(ConsoleOptions options, Dictionary<string, string> node, CliContext context)
    {
        string? TrustStoreProperty(string name) =>
            name.StartsWith("ssl.truststore.", StringComparison.Ordinal) ? node.GetValueOrDefault(name) : null;

        var tls = new TlsContext(new(TrustStoreProperty, context.Security));
        return options with
        {
            HasOwnIdentity = false,
            KafkaLogin = new(
                options.BootstrapServers,
                node["sasl.enabled.mechanisms"].Split(','),
                context.Security,
                () => tls
            ),
            MetricsToken = node[OwnConfig.MetricsTokenName],
        };
    }
}
