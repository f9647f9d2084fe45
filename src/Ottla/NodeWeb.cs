using Microsoft.Extensions.Logging;
using Ottla.Broker;
using Ottla.Client.Settings;
using Ottla.Configuration.Settings;
using Ottla.Console;
using Ottla.Network;
using Ottla.Runtime.Platform;
using Ottla.Web;

namespace Ottla;

/// <summary>Opens the address of `ottla.http.listener`.</summary>
internal static partial class NodeWeb
{
    /// <summary>Takes the address of `ottla.http.listener` and serves; null where there is none, or where nobody asked for the one that is
    /// taken.</summary>
    /// <param name="settings">Of the node.</param>
    /// <param name="host">What it runs on.</param>
    /// <param name="advertised">Where clients reach the node, once it is up; none before.</param>
    /// <param name="begun">Told when the first caller comes, for whom the web server is loaded.</param>
    /// <exception cref="BrokerStartException">The address was asked for and can't be had.</exception>
    public static WebServer? Open(BrokerSettings settings, BrokerHost host, Func<IReadOnlyList<string>> advertised, Action begun)
    {
        var node = settings.Node;
        if (node.HttpListener is not { } address) return null;
        var logs = host.Logs;
        var log = logs.CreateLogger(nameof(NodeWeb));
        if (node.Console.Users.Count > 0 && OpenSsl.IsMissing) throw new BrokerStartException($"{ConsoleSettings.UsersName}: {OpenSsl.Advice}");
        try
        {
            var server = WebServer.Listen(host.Transport, address.Host, address.Port, host.Time, logs);
            var console = !ShowsConsole(node, server) ? null : new ConsoleOptions(Brokers, new NetworkPlatform(host.Transport, host.Time, host.Random, host.Fault))
            {
                IsReadOnly = node.Console.IsReadOnly, Users = node.Console.Users,
                // its own address is known here, wherever others reach it
                Metrics = new Dictionary<int, NodeAddress> { [settings.NodeId.Value] = new(address.Host is "" or "0.0.0.0" or "::" ? "127.0.0.1" : address.Host, server.Port) },
            };
            var asksNobody = !server.IsLoopback && node.Console.IsForAnybody;
            if (asksNobody && console is not null) LogForAnybody(log, address.ToString());
            else if (!server.IsLoopback && console is not null) LogWithoutTls(log, address.ToString());
            else if (!server.IsLoopback && node.IsBroker) LogWithoutUsers(log, address.ToString());
            server.Begin(() =>
            {
                begun();
                return NodeRoutes.Make(host.Status, console, logs);
            }, NodePages.Of(host.Status), asksNobody);
            return server;

            IReadOnlyList<NodeAddress> Brokers() => [.. advertised().Select(AddressOf)];
        }
        catch (IOException refused)
        {
            if (node.NeedsHttpListener) throw new BrokerStartException($"ottla.http.listener={address}: {refused.Message}", refused);
            LogWithout(log, address.ToString());
            return null;
        }
    }

    /// <summary>Of `PLAINTEXT://127.0.0.1:9092`.</summary>
    private static NodeAddress AddressOf(string listener) => BootstrapServers.Parse(listener[(listener.IndexOf("//", StringComparison.Ordinal) + 2)..])[0];

    /// <summary>What others reach asks for a login. A controller has nothing that the console could ask.</summary>
    public static bool ShowsConsole(NodeSettings node, WebServer server) => node.IsBroker && (server.IsLoopback || node.Console.IsForAnybody || node.Console.Users.Count > 0);

    [LoggerMessage(EventId = 10, Level = LogLevel.Information, Message = "HTTP is disabled: {Address} is in use. Set ottla.http.listener=HOST:PORT to use another address")]
    private static partial void LogWithout(ILogger logger, string address);

    [LoggerMessage(EventId = 14, Level = LogLevel.Warning,
        Message = "The console at {Address} has no TLS: passwords and sessions can be intercepted. Put it behind a TLS proxy, or use a tunnel")]
    private static partial void LogWithoutTls(ILogger logger, string address);

    [LoggerMessage(EventId = 16, Level = LogLevel.Warning,
        Message = "The console at {Address} requires no login (ottla.console.users=*): publish the container's port on 127.0.0.1 only")]
    private static partial void LogForAnybody(ILogger logger, string address);

    [LoggerMessage(EventId = 15, Level = LogLevel.Information,
        Message = "No console at {Address}: remote access requires a login. Create a user for the properties file with `ottla console password`, or set "
            + "OTTLA_CONSOLE_USERS=* if the container's port is published on 127.0.0.1 only")]
    private static partial void LogWithoutUsers(ILogger logger, string address);
}
