using Microsoft.Extensions.Logging;
using Ottla.Broker;
using Ottla.Cli;
using Ottla.Configuration.Settings;
using Ottla.Web;

namespace Ottla.NodeStartup;

/// <summary>Logs a node's startup summary.</summary>
internal static partial class Banner
{
    public static void Print(ILogger log, BrokerSettings settings, BrokerServer broker, WebServer? web, bool hasConsole)
    {
        var listeners = string.Join(", ", broker.Listeners);
        var directories = string.Join(", ", settings.Node.LogDirs.Select(Path.GetFullPath));
        var milliseconds = (int)broker.StartedIn.TotalMilliseconds;
        LogUp(log, Verbs.Version, settings.Node.Id.Value, broker.ClusterId, listeners, milliseconds);
        var partitions = broker.PartitionCount;
        LogData(log, directories, partitions);
        var target = broker.Listeners.Count > 0 ? ToolArgumentsFor(broker.Listeners[0], settings.Node) : "";
        if (settings.Node.IsBroker)
            LogTalk(log, target);
        if (broker.RegistryUrl is { } registry)
            LogRegistry(log, registry);
        if (web is null)
            return;
        var scheme = settings.Node.HttpUsesTls ? "https" : "http";
        var host = web.Host is "" or "0.0.0.0" or "::" ? "localhost" : web.Host;
        var http = $"{scheme}://{new HostAndPort(host, web.Port)}";
        if (hasConsole)
            LogConsole(log, http);
        LogWeb(log, http);
    }

    /// <summary>What follows `--bootstrap-server` for a listener that is written as NAME://HOST:PORT.</summary>
    private static string ToolArgumentsFor(string endpoint, NodeSettings node)
    {
        var address = endpoint[(endpoint.IndexOf("//", StringComparison.Ordinal) + "//".Length)..];
        var isSecured = node.Listeners.Any(listener =>
            listener.Protocol != SecurityProtocol.Plaintext
            && endpoint.StartsWith(listener.Name + "://", StringComparison.Ordinal)
        );
        return isSecured ? $"{address} --command-config CLIENT.properties" : address;
    }

    [LoggerMessage(
        EventId = 1,
        Level = LogLevel.Information,
        Message = "Ottla {Version} started: node {Node} of cluster {Cluster} serves {Listeners} (up in {Milliseconds} ms)"
    )]
    private static partial void LogUp(
        ILogger logger,
        string version,
        int node,
        string cluster,
        string listeners,
        int milliseconds
    );

    [LoggerMessage(
        EventId = 2,
        Level = LogLevel.Information,
        Message = "Data: {Directories} ({Partitions} partitions)"
    )]
    private static partial void LogData(ILogger logger, string directories, int partitions);

    [LoggerMessage(
        EventId = 3,
        Level = LogLevel.Information,
        Message = "Try it: ottla topics --bootstrap-server {Address} --list. Stop it: Ctrl-C or SIGTERM"
    )]
    private static partial void LogTalk(ILogger logger, string address);

    [LoggerMessage(
        EventId = 4,
        Level = LogLevel.Information,
        Message = "Readiness: {Address}/health/ready. Prometheus metrics: {Address}/metrics"
    )]
    private static partial void LogWeb(ILogger logger, string address);

    [LoggerMessage(EventId = 6, Level = LogLevel.Information, Message = "Schema registry: {Address}")]
    private static partial void LogRegistry(ILogger logger, string address);

    [LoggerMessage(EventId = 5, Level = LogLevel.Information, Message = "Web console: {Address}")]
    private static partial void LogConsole(ILogger logger, string address);
}
