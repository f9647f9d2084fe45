using System.Text;
using Microsoft.Extensions.Logging;
using Ottla.Broker.Audit;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Patterns;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Network;
using Ottla.Runtime.Logging;
using Ottla.Security;
using Ottla.Security.Jaas;
using Ottla.Security.KeyStores;
using Ottla.Security.OAuth;
using Ottla.Security.Sasl;
using Ottla.Security.Settings;
using Ottla.Security.Tls;

namespace Ottla.Broker.Security;

/// <summary>
/// Everything that a node's security settings set up: its listeners, its connections to other nodes, and its
/// authorizer.
/// </summary>
/// <remarks>
/// It is created before the node opens any data, so an invalid setting stops startup with nothing changed. Thread-safe.
/// For a node without security it loads no library and starts no timer.
/// </remarks>
internal sealed partial class NodeSecurity : IDisposable
{
    private readonly SecurityEnvironment _environment;
    private readonly SecurityLog _log;
    private readonly IReadOnlyDictionary<string, string> _variables;
    private readonly SaslServerParts _saslParts;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ListenerSecurity> _listeners = [];
    private readonly List<JwtValidator> _jwtValidators = [];
    private EffectiveConfig _config;

    private NodeSecurity(BrokerSettings settings, BrokerHost host, SecurityErrors errors, AuditLog? audit)
    {
        _config = settings.Config;

        // LendsThreads is true for the usual scheduler, which uses the thread pool. Otherwise, as in a simulation,
        // there is one worker.
        var runsOnThreadPool = host.Loops.LendsThreads;
        var cryptoWorkerCount = runsOnThreadPool ? CryptoWorkers.DefaultCount : 1;
        _environment = host.SecurityEnvironmentFor(settings) with
        {
            Random = host.SecureRandom,
            Workers = new CryptoWorkers(host.Loops, cryptoWorkerCount),
            Errors = errors,
        };
        _variables = host.Variables;
        Audit = audit;
        Changes = new ChangeLog(host.Logs, audit, () => CommittedImage().Provenance.EndOffset);
        _log = new SecurityLog(host.Logs, host.Time, Audit);
        Certificates = new CertificateWatcher(host.Time, _log.Authentication);
        TokenSecret = DelegationTokenSecret.Of(_config.Static);
        _saslParts = new SaslServerParts(
            new ScramAccounts(() => CommittedImage(), TokenSecret, _environment),
            CreateAndRegisterJwtValidator,
            JavaPattern.Translate
        )
        {
            // Unknown SCRAM users get fake salts, so that a login attempt does not reveal which users exist. The salts
            // must be equal on all nodes, so they are derived from the cluster ID.
            DecoyKey = () => Encoding.UTF8.GetBytes(ClusterId),
        };
        if (AuthorizerCheck.IsConfigured(_config.Static))
            Authorizer = new NodeAuthorizer(_config.Static, _log);
        var onFatalError = host.Fault;
        ToBrokers = new NetworkPlatform(host.Transport, host.Time, host.Random, onFatalError);

        // A host whose clock can jump provides a second, steady clock. Controller connections use it, because a false
        // timeout would fence the node.
        ToControllers = ToBrokers with { Time = host.SteadyClock ?? host.Time };
    }

    /// <summary>Null if no authorizer is configured.</summary>
    public NodeAuthorizer? Authorizer { get; }

    /// <summary>Null if delegation tokens are disabled.</summary>
    public DelegationTokenSecret? TokenSecret { get; }

    /// <summary>Null if the audit log is disabled.</summary>
    public AuditLog? Audit { get; }

    public ChangeLog Changes { get; }

    public CertificateWatcher Certificates { get; }

    public SecurityLog Log => _log;

    /// <summary>Null unless the schema registry's listener has TLS.</summary>
    public ListenerSecurity? RegistryTls { get; private set; }

    /// <summary>For connections to the inter-broker listener of other brokers.</summary>
    public NetworkPlatform ToBrokers { get; private set; }

    /// <summary>For connections to the first controller listener.</summary>
    public NetworkPlatform ToControllers { get; private set; }

    /// <summary>Where SCRAM users and tokens are looked up. Set before the first connection is accepted.</summary>
    public Func<MetadataImage> CommittedImage { get; set; } = static () => MetadataImage.Empty;

    /// <summary>
    /// The cluster id, which a SASL listener reveals only after a login. Set before the first connection is accepted.
    /// </summary>
    public string ClusterId { get; set; } = "";

    public List<ListenerSecurity> Listeners
    {
        get
        {
            lock (_gate)
                return [.. _listeners.Values];
        }
    }

    /// <summary>Loads key stores, JAAS configurations and the keys of identity providers.</summary>
    /// <exception cref="BrokerStartException">A setting is invalid or missing.</exception>
    public static async Task<NodeSecurity> Load(
        BrokerSettings settings,
        BrokerHost host,
        CancellationToken cancellation
    )
    {
        var config = settings.Config.Static;
        var audit = AuditSettings.IsEnabled(config)
            ? new AuditLog(settings.NodeId.Value, AuditSettings.FileOf(config), host)
            : null;
        var security = new NodeSecurity(settings, host, SecurityErrors.Throw, audit);
        try
        {
            security.Configure(settings.Node);
            security.ShareWithHttpListener(host.Status);
            foreach (var validator in security._jwtValidators)
            {
                if (validator.Keys is { } keys)
                    await keys.Load().WaitAsync(cancellation).ConfigureAwait(false);
            }

            return security;
        }
        catch (Exception failure) when (failure is SecurityConfigException or OperationCanceledException)
        {
            security.Dispose();
            if (failure is OperationCanceledException)
                throw;
            throw new BrokerStartException(failure.Message, failure);
        }
    }

    /// <summary>
    /// Returns every error at which <see cref="Load"/> could stop. It writes no file and contacts no identity provider.
    /// </summary>
    public static async Task<List<string>> FindErrors(BrokerSettings settings, BrokerHost host)
    {
        List<string> messages = [];
        var errors = SecurityErrors.Collect(messages);
        using var security = new NodeSecurity(settings, host, errors, audit: null);
        try
        {
            security.Configure(settings.Node);
            foreach (var validator in security._jwtValidators)
            {
                if (validator.Keys is { IsFile: true } keys)
                    await keys.Load().ConfigureAwait(false);
            }
        }
        catch (SecurityConfigException invalid)
        {
            errors.Report(invalid);
        }

        return messages;
    }

    /// <summary>
    /// Returns a listener's security setup, or null for PLAINTEXT. A listener that is added while the node runs is set
    /// up here.
    /// </summary>
    /// <exception cref="SecurityConfigException">A setting of a new listener is invalid or missing.</exception>
    public ListenerSecurity? GetOrCreateListener(ListenerAddress listener)
    {
        if (listener.Protocol == SecurityProtocol.Plaintext)
            return null;
        lock (_gate)
        {
            if (_listeners.TryGetValue(listener.Name, out var known) && known.Protocol == listener.Protocol)
                return known;
            var created = new ListenerSecurity(
                listener.Name,
                listener.Protocol,
                PropertiesOf(listener.Name, _config),
                _saslParts,
                _log
            );
            _listeners[listener.Name] = created;
            if (created.Tls is { } tls)
                Certificates.Watch(listener.Name, tls);
            return created;
        }
    }

    /// <summary>Why a change of dynamic configs must be refused; null if it may be stored. Reads files.</summary>
    /// <param name="after">The configs with the change.</param>
    /// <param name="changed">The names that the change sets or deletes.</param>
    public string? Validate(EffectiveConfig after, IReadOnlyList<string> changed)
    {
        try
        {
            foreach (var (listener, tls) in Certificates.TlsByListener)
            {
                if (changed.Any(name => IsTlsSetting(name, listener)))
                    tls.Validate(PropertiesOf(listener, after));
            }

            return null;
        }
        catch (SecurityConfigException invalid)
        {
            return invalid.Message;
        }
    }

    /// <summary>
    /// Applies committed dynamic configs. Every listener that has dynamic TLS settings, or had them, reads its files
    /// again.
    /// </summary>
    public void Apply(BrokerSettings settings)
    {
        EffectiveConfig before;
        lock (_gate)
        {
            before = _config;
            _config = settings.Config;
        }
        foreach (var (listener, tls) in Certificates.TlsByListener)
        {
            var dynamicNames = before.Broker.Keys.Concat(settings.Config.Broker.Keys);
            if (!dynamicNames.Any(name => IsTlsSetting(name, listener)))
                continue;
            Certificates.ReloadAndLog(listener, () =>
            {
                tls.Reload(PropertiesOf(listener, settings.Config));

                // True means that the certificates were replaced, which Reload always does unless it throws.
                return true;
            });
        }
    }

    public void Dispose()
    {
        Audit?.Dispose();
        Certificates.Dispose();
        lock (_gate)
            _jwtValidators.ForEach(validator => validator.Dispose());
    }

    /// <summary>
    /// Makes the audit log, the SCRAM users and the TLS contexts available outside the Kafka listeners.
    /// </summary>
    private void ShareWithHttpListener(NodeStatus status)
    {
        if (Audit is { } audit)
            status.AuditSink = audit.Write;

        status.HasScramUser = (hash, user) => CommittedImage().Security.Scram.ContainsKey(new(hash.Code, user));
        status.SetTlsContexts(name => Certificates.TlsByListener.Find(listener => listener.Key == name).Value.Current);
    }

    private void Configure(NodeSettings node)
    {
        // Delegation tokens need the system's cryptography library, so fail now if it is missing.
        if (TokenSecret is not null)
            PropertiesOf("", _config).RequireCryptography(DelegationTokenSecret.Name);
        WarnOfJvmRevocationOptions();
        var errors = _environment.Errors;
        if (_environment.RevokedCertificates is not null)
        {
            var revocations = errors.Load(() => new RevocationFile(PropertiesOf("", _config), _log.Authentication));
            if (revocations is not null)
                Certificates.Watch(revocations);
        }

        foreach (var listener in node.Listeners)
            errors.Load(() => GetOrCreateListener(listener));
        if (node.HttpUsesTls && ListenerSecurity.LoadTls(PropertiesOf(OwnConfig.HttpListenerName, _config)) is { } http)
            Certificates.Watch(OwnConfig.HttpListenerName, http);
        if (node.Registry.UsesTls)
        {
            const string name = RegistrySettings.ListenerName;
            RegistryTls = errors.Load(() =>
                new ListenerSecurity(name, SecurityProtocol.Ssl, PropertiesOf(name, _config), _saslParts, _log)
            );
            if (RegistryTls?.Tls is { } registry)
                Certificates.Watch(name, registry);
        }

        ConfigureOutgoingConnections(node);
        WarnOfUnusedSettings(node);
    }

    /// <summary>Warns of JVM options for certificate revocation, which Ottla does not apply.</summary>
    private void WarnOfJvmRevocationOptions()
    {
        foreach (var option in SystemProperties.Revocation)
        {
            if (bool.TryParse(_environment.SystemProperties.GetValueOrDefault(option), out var isOn) && isOn)
                LogNoRevocation(_log.Authentication, option);
        }
    }

    private void ConfigureOutgoingConnections(NodeSettings node)
    {
        if (node.ControllerListenerNames is [var controllerListenerName, ..])
            ToControllers = ToControllers with
            {
                Security = CreateClientSecurity(
                    controllerListenerName,
                    node.ControllerProtocol,
                    "sasl.mechanism.controller.protocol"
                ),
            };
        var interBrokerListener = node.IsBroker
            ? node.Listeners.FirstOrDefault(listener => listener.Name == node.InterBrokerListenerName)
            : null;
        if (interBrokerListener is not null)
            ToBrokers = ToBrokers with
            {
                Security = CreateClientSecurity(
                    interBrokerListener.Name,
                    interBrokerListener.Protocol,
                    "sasl.mechanism.inter.broker.protocol"
                ),
            };
        // This check must come last, because it reads ClientAuthBetweenNodes, which CreateClientSecurity sets.
        var hasPeers = node.Voters.Count > 1 || node.BootstrapServers.Count > 1;
        CheckClientAuthKeyUsage(hasPeers);
    }

    private void WarnOfUnusedSettings(NodeSettings node)
    {
        if (_environment.RevokedCertificates is not null && Certificates.TlsByListener.Count == 0)
            LogOnlyOutgoing(_log.Authentication);
        string[] oauthConfigNames =
        [
            IdentityClaims.GroupsClaimConfig,
            IdentityClaims.GroupsRequiredConfig,
            IdentityClaims.AllowedGroupsConfig,
        ];
        foreach (var name in oauthConfigNames)
        {
            if (node.IsBroker && _jwtValidators.Count == 0 && !string.IsNullOrWhiteSpace(_config.Static[name]))
                LogIgnored(_log.Authentication, name, "OAUTHBEARER");
        }
    }

    /// <summary>
    /// Checks that the certificates used between nodes allow clientAuth. Public authorities issue certificates only for
    /// servers, but a node is also a client of other nodes.
    /// </summary>
    private void CheckClientAuthKeyUsage(bool hasPeers)
    {
        foreach (var (listener, tls) in Certificates.TlsByListener)
        {
            var isUsedBetweenNodes = tls.ClientAuthBetweenNodes is not null;
            var peersRequestCertificate = isUsedBetweenNodes && tls.ClientAuthBetweenNodes != ClientAuth.None;
            if (!peersRequestCertificate || tls.Current.IsValidForClients)
                continue;
            var failure = tls.Current.Properties.Invalid(
                KeyStoreLoader.KeyStoreLocation,
                $"the certificate's extended key usage lacks clientAuth, so listener {listener} of other nodes refuses this node. "
                    + "Use a certificate with serverAuth and clientAuth, or authenticate the nodes with SASL"
            );
            // Startup fails only if other nodes exist and would certainly refuse the certificate.
            if (hasPeers && tls.ClientAuthBetweenNodes == ClientAuth.Required)
                throw failure;
            LogServerOnly(_log.Authentication, failure.Message);
        }
    }

    /// <summary>
    /// Creates the TLS and SASL settings for connecting to a listener of other nodes, or null for PLAINTEXT. They use
    /// the key store and the login module of this node's own listener with the same name.
    /// </summary>
    private ClientSecurity? CreateClientSecurity(string listener, SecurityProtocol protocol, string mechanismConfigName)
    {
        if (protocol == SecurityProtocol.Plaintext)
            return null;
        var properties = PropertiesOf(listener, _config);
        var localListener = _listeners.GetValueOrDefault(listener);
        ReloadableTls? tls = localListener?.Tls;
        if (tls is null && ListenerSecurity.UsesTls(protocol))
        {
            tls = ListenerSecurity.LoadTls(properties, isServer: false);
            if (tls is not null)
                Certificates.Watch(listener, tls);
        }

        // This marks the stores as used between nodes. The peers' listeners are assumed to have the same
        // ssl.client.auth as the local one.
        tls?.ClientAuthBetweenNodes = localListener?.ClientAuth ?? ClientAuth.None;

        var sasl = ListenerSecurity.UsesSasl(protocol)
            ? _environment.Errors.Load(() => CreateSaslClient(listener, localListener, properties, mechanismConfigName))
            : null;

        var failureLogLimiter = new SparseLog(_environment.Time, TimeSpan.FromSeconds(10));
        return new ClientSecurity(tls is null ? null : () => tls.Current, sasl)
        {
            Failed = reason =>
            {
                var shouldLog = failureLogLimiter.MaySay(out var suppressed);
                if (shouldLog)
                    LogPeerFailure(_log.Authentication, listener, reason, suppressed);
            },
        };
    }

    private static ISaslClient CreateSaslClient(
        string listener,
        ListenerSecurity? localListener,
        SecurityProperties properties,
        string mechanismConfigName
    )
    {
        var mechanism = properties.Text(mechanismConfigName) ?? SaslMechanisms.Default;
        SaslMechanisms.RequireKnown(properties, mechanismConfigName, mechanism);
        if (localListener is not null && !localListener.MechanismNames.Contains(mechanism))
            throw properties.Invalid(
                mechanismConfigName,
                $"{mechanism} is not in sasl.enabled.mechanisms of listener {listener}"
            );
        var mechanismProperties = properties.OfMechanism(mechanism);
        var login = JaasLogin.OfServerOrPlaceholder(mechanismProperties, mechanism, listener);
        return SaslMechanisms.CreateClient(mechanism, mechanismProperties, login);
    }

    private JwtValidator CreateAndRegisterJwtValidator(SecurityProperties properties, JaasModule module)
    {
        var usesStrimzi = properties.Text(TokenRules.HandlerConfigName) == JavaClasses.StrimziValidator;
        TokenRules rules = usesStrimzi ? ReadStrimziRules(properties, module) : new KafkaTokenRules(properties, module);
        var validator = new JwtValidator(rules, _environment, _log.Authentication);
        _jwtValidators.Add(validator);
        var acceptsUnsignedTokens = validator.Keys is null;
        if (acceptsUnsignedTokens)
            LogUnsigned(_log.Authentication, properties.PrefixedName("*"));
        return validator;
    }

    private StrimziTokenRules ReadStrimziRules(SecurityProperties properties, JaasModule module)
    {
        var options = new StrimziOptions(properties, module, _variables);
        string[] kafkaSettings =
        [
            "jwks.endpoint.url",
            "expected.issuer",
            "expected.audience",
            "sub.claim.name",
            "clock.skew.seconds",
        ];
        var unused = kafkaSettings
            .Select(name => properties.NameOf($"sasl.oauthbearer.{name}"))
            .Where(name => _config.Static[name] is not null)
            .Concat(StrimziOptionCheck.FindIgnored(options));
        foreach (var name in unused)
            LogUnusedByStrimzi(_log.Authentication, name, properties.PrefixedName("*"));

        var isDynamic = _config.ResolveTextOf(options.Source)?.Trim() != _config.Static[options.Source]?.Trim();
        return new StrimziTokenRules(options, isDynamic);
    }

    /// <summary>
    /// A listener's security settings; an empty name gives those of the node. Ottla's own SASL settings are read only
    /// from the static configuration.
    /// </summary>
    private SecurityProperties PropertiesOf(string listener, EffectiveConfig config) =>
        new(
            name =>
                name.Contains("ottla.sasl.", StringComparison.Ordinal)
                    ? config.Static[name]
                    : config.ResolveTextOf(name),
            _environment,
            PrefixOf(listener)
        );

    private static string PrefixOf(string listener) =>
        listener switch
        {
            OwnConfig.HttpListenerName => OwnConfig.HttpSslPrefix,
            RegistrySettings.ListenerName => RegistrySettings.SslPrefix,
            _ => $"{ListenerConfigs.Prefix}{listener.ToLowerInvariant()}.",
        };

    private static bool IsTlsSetting(string name, string listener) =>
        name.StartsWith("ssl.", StringComparison.Ordinal)
        || name.StartsWith(PrefixOf(listener) + "ssl.", StringComparison.Ordinal);

    [LoggerMessage(
        EventId = 1608,
        Level = LogLevel.Error,
        Message = "Cannot connect to another node with the settings of listener {Listener}. {Reason} ({Suppressed} similar messages suppressed)"
    )]
    private static partial void LogPeerFailure(ILogger logger, string listener, string reason, int suppressed);

    [LoggerMessage(
        EventId = 1610,
        Level = LogLevel.Warning,
        Message = "-D{Option} has no effect: Ottla checks certificate revocation only against the file in "
            + OwnConfig.CrlName
    )]
    private static partial void LogNoRevocation(ILogger logger, string option);

    [LoggerMessage(EventId = 1619, Level = LogLevel.Warning, Message = "{Reason}")]
    private static partial void LogServerOnly(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 1620,
        Level = LogLevel.Warning,
        Message = OwnConfig.CrlName
            + " has no effect on clients: no listener of this node uses TLS. It applies to outgoing connections"
    )]
    private static partial void LogOnlyOutgoing(ILogger logger);

    [LoggerMessage(
        EventId = 1616,
        Level = LogLevel.Warning,
        Message = "{Name} has no effect: no listener of this node uses {Feature}"
    )]
    private static partial void LogIgnored(ILogger logger, string name, string feature);

    [LoggerMessage(
        EventId = 1609,
        Level = LogLevel.Warning,
        Message = "{Settings}: unsigned tokens are accepted, so anyone can log in as any user"
    )]
    private static partial void LogUnsigned(ILogger logger, string settings);

    [LoggerMessage(
        EventId = 1630,
        Level = LogLevel.Warning,
        Message = "{Name} has no effect on the tokens that {Settings} accepts, as with Strimzi's plug-in"
    )]
    private static partial void LogUnusedByStrimzi(ILogger logger, string name, string settings);
}
