using System.Globalization;
using Ottla.Cli;
using Ottla.Cli.Options;
using Ottla.Diagnosis.Connectors;
using Ottla.Network;

namespace Ottla.StandaloneConsole;

/// <summary>The options of `ottla console`.</summary>
internal sealed class ConsoleArguments
{
    private int _port = 8080;

    public string Servers { get; private set; } = "";

    public string? CommandConfigFile { get; private set; }

    public int Port => _port;

    public bool IsReadOnly { get; private set; }

    public Dictionary<int, NodeAddress> MetricsAddresses { get; } = [];

    public string? RegistryUrl { get; private set; }

    public string? ConnectUrl { get; private set; }

    /// <summary>Returns the first option that is unknown or lacks a valid value, or null if there is none.</summary>
    public string? Read(string[] args)
    {
        var words = new Queue<string>(args);
        while (words.TryDequeue(out var option))
        {
            if (option == "--read-only")
                IsReadOnly = true;
            else if (!TryReadValue(option, words))
                return option;
        }

        return null;
    }

    /// <summary>Takes the address, and with it the properties file, from the variables unless it was typed.</summary>
    public void AddClusterVariables(CliContext context)
    {
        List<string> given = Servers.Length > 0 ? [ClusterVariables.ServersOption] : [];
        if (CommandConfigFile is not null)
            given.Add(ClusterVariables.ConfigOption);
        if (ClusterVariables.For(given, [], context) is not { } variables)
            return;
        variables.Announce(context);
        Servers = variables.Servers;
        CommandConfigFile ??= variables.ConfigFile;
    }

    /// <summary>Reads `--name=value`, or `--name` with the next word.</summary>
    private bool TryReadValue(string option, Queue<string> words) =>
        option.Split('=', 2) is [var name, var attached]
            ? TrySet(name, attached)
            : words.TryDequeue(out var value) && TrySet(option, value);

    private bool TrySet(string option, string value)
    {
        switch (option)
        {
            case "--bootstrap-server":
                Servers = value;
                return true;
            case "--command-config":
                CommandConfigFile = value;
                return true;
            case "--schema-registry":
                RegistryUrl = value;
                return true;
            case ConnectEndpoint.OptionName:
                ConnectUrl = value;
                return true;
            case "--listen":
                return int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out _port);
            case "--metrics":
                return TryParseMetricsAddresses(value, MetricsAddresses);
            default:
                return false;
        }
    }

    /// <summary>Parses `1=HOST:PORT,2=HOST:PORT`. Returns false if the text is invalid.</summary>
    private static bool TryParseMetricsAddresses(string text, Dictionary<int, NodeAddress> addresses)
    {
        foreach (var part in text.Split(','))
        {
            var (equalsAt, colonAt) = (part.IndexOf('='), part.LastIndexOf(':'));
            if (equalsAt < 0 || colonAt <= equalsAt + 1)
                return false;
            if (!int.TryParse(part.AsSpan(0, equalsAt), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
                return false;
            var portText = part.AsSpan(colonAt + 1);
            if (!ushort.TryParse(portText, NumberStyles.None, CultureInfo.InvariantCulture, out var port))
                return false;
            addresses[id] = new NodeAddress(part[(equalsAt + 1)..colonAt].Trim('[', ']'), port);
        }

        return true;
    }
}
