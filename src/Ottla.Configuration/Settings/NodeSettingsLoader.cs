using System.Globalization;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Sources;
using Ottla.Protocol.Primitives;

namespace Ottla.Configuration.Settings;

/// <summary>
/// Builds <see cref="NodeSettings"/> from a static config, with Kafka's consistency checks between roles, listeners and
/// voters.
/// </summary>
internal sealed class NodeSettingsLoader(EffectiveConfig config, ConfigDiagnostics diagnostics)
{
    private const string HttpsPrefix = "https://";

    private readonly ConfigReader _reader = new(config);

    public NodeSettings? Load()
    {
        var id = LoadNodeId();
        var roles = _reader.List("process.roles");
        if (roles.Count == 0)
            diagnostics.AddError("process.roles", "it must be a list of broker, controller");
        var isBroker = roles.Contains("broker");
        var isController = roles.Contains("controller");
        var voters = LoadVoters(new BrokerId(id), isController);
        var self = voters.Find(voter => voter.Id.Value == id);
        var listeners = new ListenersLoader(config, diagnostics, isBroker, isController) { LocalVoter = self }.Load();
        var servers = LoadBootstrapServers();
        ValidateQuorumConfigs(isController, knowsControllers: voters.Count > 0 || servers.Count > 0);
        var directories = LoadDirectories();

        // The rest are Ottla's own configs: the HTTP listener for the console and metrics, and the built-in features.
        // Each loader adds its errors to the diagnostics, so that all are reported together.
        var usedPorts = listeners?.All.Select(listener => ($"listener {listener.Name}", listener.Port)).ToList() ?? [];
        var http = LoadHttpListener(OwnConfig.HttpListenerName, usedPorts);
        var registry = isBroker && listeners is not null ? LoadRegistry(listeners, usedPorts, http) : new();
        var limits = LimitSettings.Load(config.Static, diagnostics);
        var scrub = ScrubSettings.Load(config.Static, diagnostics);
        var metrics = MetricsSettings.Load(config.Static, diagnostics);
        var history = HistorySettings.Load(config.Static, isBroker, diagnostics);
        ValidateHealthAndCacheConfigs();
        DoctorSettings.Validate(config.Static, diagnostics);
        ConnectSettings.Validate(config.Static, isBroker, diagnostics);
        TopicRules.Validate(config.Static, diagnostics);
        var balancer = BalancerSettings.Load(config.Static, diagnostics);
        var console = ConsoleSettings.Load(config.Static, diagnostics);
        var proxy = ProxySettings.Load(config.Static, http is not null, diagnostics);
        if (diagnostics.HasLayoutError || listeners is null)
            return null;
        return new NodeSettings
        {
            Id = new BrokerId(id),
            Rack = _reader.Text("broker.rack"),
            IsBroker = isBroker,
            IsController = isController,
            Listeners = listeners.All,
            ControllerListenerNames = listeners.ControllerNames,
            AdvertisedListeners = listeners.Advertised,
            AdvertisedControllerListeners = listeners.AdvertisedControllers,
            InterBrokerListenerName = listeners.InterBrokerName,
            ControllerProtocol = listeners.ControllerProtocol,
            Voters = voters,
            BootstrapServers = servers,
            LogDirs = directories,
            UsesDefaultLogDir = UsesDefaultLogDir(isBroker),
            MetadataLogDir = _reader.Text("metadata.log.dir") ?? directories[0],
            HttpListener = http,
            HttpProxy = proxy,
            HttpUsesTls = http is not null && IsHttps(OwnConfig.HttpListenerName),
            NeedsHttpListener = http is not null && IsExplicitlySet(OwnConfig.HttpListenerName),
            Metrics = metrics,
            History = history,
            Limits = limits,
            Scrub = scrub,
            Balancer = balancer,
            Console = console,
            Registry = registry,
            OwnLogDir = config.Static["ottla.log.dir"] is { Length: > 0 } directory ? directory : null,
        };
    }

    /// <summary>Loads the settings of the broker's built-in schema registry.</summary>
    private RegistrySettings LoadRegistry(
        LoadedListeners listeners,
        List<(string Owner, int Port)> usedPorts,
        HostAndPort? http
    )
    {
        const string name = RegistrySettings.ListenerName;
        // The listeners whose users may log in to the registry: the broker listeners, with the inter-broker
        // listener last.
        var candidates = listeners
            .All.Where(listener => !listeners.ControllerNames.Contains(listener.Name))
            .OrderBy(listener => listener.Name == listeners.InterBrokerName);
        var settings = RegistrySettings.Load(config.Static, diagnostics, candidates);
        // The registry must not use the port of a Kafka listener or of the HTTP listener. Without an HTTP listener,
        // port 0 is passed, which never counts as a conflict.
        var address = LoadHttpListener(name, [.. usedPorts, (OwnConfig.HttpListenerName, http?.Port ?? 0)]);
        if (address is null)
            return settings;
        return settings with { Listener = address, UsesTls = IsHttps(name), IsRequired = IsExplicitlySet(name) };
    }

    private int LoadNodeId()
    {
        var id = _reader.Int("node.id");
        var brokerId = _reader.Int("broker.id");
        // -1 is the default of broker.id, and means that it is not set.
        if (brokerId != id && brokerId != -1)
            diagnostics.AddError("broker.id", $"it must be the same as node.id, which is {id}");
        if (id < 0)
            diagnostics.AddError("node.id", "it must be a whole number from 0 to 2147483647");
        return id;
    }

    private void ValidateQuorumConfigs(bool isController, bool knowsControllers)
    {
        if (!isController && _reader.Bool("controller.quorum.auto.join.enable"))
            diagnostics.AddError(
                "controller.quorum.auto.join.enable",
                "only a node with the controller role can join the voters"
            );
        if (!knowsControllers && !diagnostics.HasLayoutError)
            diagnostics.AddError(
                "controller.quorum.voters",
                "set it or controller.quorum.bootstrap.servers so that the node can find the controllers"
            );
    }

    private void ValidateHealthAndCacheConfigs()
    {
        if (!HealthSettings.IsValid(config.Static[HealthSettings.EnableName]))
            diagnostics.AddError(HealthSettings.EnableName, $"it must be {HealthSettings.AllowedValues}");
        if (CachePolicies.Of(config.Static) is null)
            diagnostics.AddError(CachePolicies.ConfigName, $"it must be {CachePolicies.AllowedValues}");
        if (config.Static[CachePolicies.ConfigName] is not null && !OperatingSystem.IsLinux())
            diagnostics.Warn($"{CachePolicies.ConfigName} has no effect: it needs Linux.");
    }

    private List<StaticVoter> LoadVoters(BrokerId self, bool isController)
    {
        const string name = "controller.quorum.voters";
        var voters = new List<StaticVoter>();
        foreach (var item in _reader.List(name))
        {
            if (ParseVoter(item) is not { } parsed)
            {
                diagnostics.AddError(name, $"{item} is not ID@HOST:PORT");
                return [];
            }

            if (voters.Exists(voter => voter.Id == parsed.Id))
                diagnostics.AddError(name, $"node {parsed.Id.Value} appears twice");
            voters.Add(parsed);
        }

        var isVoter = voters.Exists(voter => voter.Id == self);
        if (voters.Count > 0 && isController && !isVoter)
            diagnostics.AddError(name, $"node {self} has the controller role, so it must be one of the voters");
        if (isVoter && !isController)
            diagnostics.AddError(
                name,
                $"node {self} does not have the controller role, so it must not be one of the voters"
            );
        return voters;
    }

    /// <summary>Parses ID@HOST:PORT. Returns null if it is invalid.</summary>
    private static StaticVoter? ParseVoter(string text)
    {
        var at = text.IndexOf('@');
        var address = at < 1 ? null : ParseAddress(text[(at + 1)..]);
        if (address is null)
            return null;
        if (!int.TryParse(text.AsSpan(0, at), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
            return null;
        return new StaticVoter(new BrokerId(id), address.Host, address.Port);
    }

    private List<HostAndPort> LoadBootstrapServers()
    {
        const string name = "controller.quorum.bootstrap.servers";
        var servers = new List<HostAndPort>();
        foreach (var item in _reader.List(name))
        {
            if (ParseAddress(item) is { } address)
                servers.Add(address);
            else
                diagnostics.AddError(name, $"{item} is not HOST:PORT");
        }

        return servers;
    }

    // A directory that is listed twice counts once, because lists are deduplicated as in Kafka.
    /// <summary>A dedicated controller stores only its metadata log.</summary>
    private bool UsesDefaultLogDir(bool isBroker)
    {
        var isNamed = config.Static["log.dirs"] is not null || config.Static["log.dir"] is not null;
        return !isNamed && (isBroker || config.Static["metadata.log.dir"] is null);
    }

    private IReadOnlyList<string> LoadDirectories() =>
        _reader.List(config.Static["log.dirs"] is null ? "log.dir" : "log.dirs");

    /// <summary>
    /// Parses the address of an HTTP listener. Returns null if it is disabled or invalid, or if it is only a default
    /// and its port is taken.
    /// </summary>
    private HostAndPort? LoadHttpListener(string name, List<(string Owner, int Port)> usedPorts)
    {
        if (config.Static[name]?.Trim() is not { Length: > 0 } text)
            return null;
        if (ParseAddress(IsHttps(name) ? text[HttpsPrefix.Length..] : text) is not { } address)
        {
            diagnostics.AddError(name, "it must be HOST:PORT, https://HOST:PORT, or empty to disable it");
            return null;
        }

        foreach (var (portOwner, port) in usedPorts)
        {
            if (port != address.Port || address.Port == 0)
                continue;
            // If a default address conflicts, the HTTP listener is disabled. Only an explicitly configured one is an
            // error.
            if (!IsExplicitlySet(name))
                return null;
            diagnostics.AddError(name, $"{portOwner} already uses port {address.Port}");
        }

        return address;
    }

    private bool IsHttps(string name) =>
        config.Static[name]!.TrimStart().StartsWith(HttpsPrefix, StringComparison.OrdinalIgnoreCase);

    private bool IsExplicitlySet(string name) => config.Static.OriginOf(name)!.Kind != OriginKind.BuiltIn;

    /// <summary>
    /// Parses HOST:PORT with the listener parser, by adding a placeholder name. Returns null if it is invalid.
    /// </summary>
    private static HostAndPort? ParseAddress(string text) =>
        ListenerParser.ParseEndpoint("X://" + text) is var (_, host, port) ? new HostAndPort(host, port) : null;
}
