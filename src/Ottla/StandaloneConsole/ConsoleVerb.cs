using Ottla.Cli;
using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Client.Settings;
using Ottla.Console;
using Ottla.Diagnosis.Connectors;
using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Runtime.Platform;
using Ottla.Schemas.Remote;
using Ottla.Security.Settings;
using Ottla.Web;

namespace Ottla.StandaloneConsole;

/// <summary>
/// `ottla console --bootstrap-server HOST:PORT`: runs a standalone console for any Kafka cluster until Ctrl-C.
/// </summary>
internal sealed class ConsoleVerb : IVerb
{
    private const int FailureExitCode = 1;
    private const int LoginTimeoutMs = 3_000;
    private const string Usage =
        "usage: ottla console --bootstrap-server HOST:PORT[,HOST:PORT]... [--command-config FILE] [--listen PORT] [--read-only]\n                   "
        + "  [--metrics BROKER=HOST:PORT[,...]]   (the /metrics addresses of non-Ottla brokers)\n                   "
        + "  [--schema-registry URL] [--connect-url URL]\n       ottla console password [USER]";

    public async Task<int> Run(string[] args, CliContext context)
    {
        if (args.Contains("--help"))
        {
            context.Out.WriteLine("Serves the web console for a cluster on this machine.");
            context.Out.WriteLine(Usage);
            context.Flush();
            return 0;
        }

        if (args is ["password", ..])
            return await ConsolePassword.Run(args[1..], context).ConfigureAwait(false);
        var arguments = new ConsoleArguments();
        if (arguments.Read(args) is { } invalidOption)
            return FailWithUsage(
                context,
                $"ottla console: unknown option {invalidOption}, or its value is missing or invalid."
            );

        arguments.AddClusterVariables(context);
        if (arguments.Servers.Length == 0)
            return FailWithUsage(
                context,
                "--bootstrap-server is required: give the address of one of the cluster's brokers."
            );
        try
        {
            await Serve(arguments, context).ConfigureAwait(false);
            return 0;
        }
        catch (Exception refused)
            when (refused is IOException or SettingException or SecurityConfigException or ToolException)
        {
            context.Error.WriteLine(refused.Message);
            return FailureExitCode;
        }
    }

    /// <summary>Serves the console on the loopback address until the tool is cancelled.</summary>
    private static async Task Serve(ConsoleArguments arguments, CliContext context)
    {
        var addresses = BootstrapServers.Parse(arguments.Servers);
        var properties = new Dictionary<string, string>(
            arguments.CommandConfigFile is null ? [] : PropertyList.ReadFile(arguments.CommandConfigFile, context)
        );
        properties["bootstrap.servers"] = arguments.Servers;
        var connection = arguments.CommandConfigFile is null
            ? null
            : ClientOptions.From(new ClientSettings(properties) { SecurityEnvironment = context.Security });
        var registry = arguments.RegistryUrl is null
            ? null
            : RegistryEndpoint.From(arguments.RegistryUrl, properties.GetValueOrDefault, context.Security);
        var connect = arguments.ConnectUrl is null
            ? null
            : ConnectEndpoint.OfTool(arguments.ConnectUrl, properties.GetValueOrDefault, context.Security);
        using var logs = new LogSink(
            context.Time,
            Microsoft.Extensions.Logging.LogLevel.Information,
            new StandardOutput()
        );
        var platform = new NetworkPlatform(context.Transport, context.Time, context.Random);
        if (connection?.Security is { } security)
            await VerifyCredentials(addresses[0], platform with { Security = security }, context).ConfigureAwait(false);
        await using var web = WebServer.Listen(context.Transport, "127.0.0.1", arguments.Port, context.Time, logs);
        var options = new ConsoleOptions(() => addresses, platform)
        {
            IsReadOnly = arguments.IsReadOnly,
            Connection = connection,
            Metrics = arguments.MetricsAddresses,
            MetricsToken = context.MetricsToken,
            Registry = new(() => registry),
            Connect = connect is null ? null : new ConnectMonitor(connect, platform),
        };
        web.Begin(() => new Routes().AddConsole(options, logs));
        context.Out.WriteLine(
            $"Web console for {arguments.Servers}: http://127.0.0.1:{web.Port}   (press Ctrl-C to stop)"
        );
        context.Flush();
        await Task.Delay(Timeout.InfiniteTimeSpan, context.Time, context.Cancelled).ConfigureAwait(false);
    }

    /// <summary>
    /// Connects once, and throws if authentication or TLS fails, so that the console does not start with wrong
    /// credentials. An unreachable broker is not an error here, because the console displays that state.
    /// </summary>
    private static async Task VerifyCredentials(NodeAddress address, NetworkPlatform platform, CliContext context)
    {
        var connectionOptions = new LinkOptions
        {
            ClientId = "ottla-console",
            ConnectTimeoutMs = LoginTimeoutMs,
            RequestTimeoutMs = LoginTimeoutMs,
        };
        var opened = await Connection
            .Open(address, connectionOptions, platform, context.Cancelled)
            .ConfigureAwait(false);
        opened.Connection?.Dispose();
        if (opened.Error is { Failure: LinkFailure.Authentication or LinkFailure.Tls } error)
            throw new ToolException(error.Text);
    }

    private static int FailWithUsage(CliContext context, string message)
    {
        context.Error.WriteLine(message);
        context.Error.WriteLine(Usage);
        return FailureExitCode;
    }
}
