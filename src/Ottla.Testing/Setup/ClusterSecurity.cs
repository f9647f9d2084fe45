using Ottla.Client;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Platform;
using Ottla.Schemas.Remote;
using Ottla.Security.Jaas;
using Ottla.Security.KeyStores;
using Ottla.Security.Settings;

namespace Ottla.Testing;

/// <summary>
/// Turns the security options of an embedded test cluster into matching settings for its brokers and clients.
/// Immutable.
/// </summary>
/// <remarks>
/// Only the client listener and the schema registry are secured. The nodes themselves, and test helper methods such as
/// <c>ProduceAsync</c>, use plaintext internal listeners as <c>User:ANONYMOUS</c>, which is therefore a super user.
/// </remarks>
internal sealed class ClusterSecurity
{
    public const string Admin = "admin";
    public const string ClientListenerName = "CLIENT";

    private const string ListenerPrefix = "listener.name.client.";

    /// <summary>
    /// The certificates' lifetime. It is long, so that they stay valid when a test advances the cluster's clock.
    /// </summary>
    private static readonly TimeSpan Validity = TimeSpan.FromDays(120 * 365);

    private readonly EmbeddedSecurity _kind;
    private readonly bool _enforcesAcls;
    private readonly CertificateAuthority? _authority;

    /// <exception cref="ArgumentException">The options do not fit together.</exception>
    public ClusterSecurity(EmbeddedSecurity kind, IDictionary<string, string> users, bool enforcesAcls)
    {
        if (!Enum.IsDefined(kind))
            throw new ArgumentException($"{kind} is not a value of the option Security.");
        _kind = kind;
        _enforcesAcls = enforcesAcls;
        Users = new Dictionary<string, string>(users);

        // The admin is a user by default, so more than one user means that the test has added some.
        if ((enforcesAcls || users.Count > 1) && !Authenticates)
            throw new ArgumentException(
                "Users and EnforceAcls need a Security with authentication: SaslSsl, SaslPlaintext or MutualTls."
            );
        if (users.Any(user => user.Key is "" or "ANONYMOUS" || (UsesSasl && string.IsNullOrEmpty(user.Value))))
            throw new ArgumentException("Every user needs a password, and a name other than ANONYMOUS.");
        if (kind is not (EmbeddedSecurity.None or EmbeddedSecurity.SaslPlaintext))
            _authority = CertificateAuthority.Create(
                "Ottla test authority",
                Validity,
                SecurityEnvironment.OfApplication()
            );
    }

    public IReadOnlyDictionary<string, string> Users { get; }

    public bool UsesSasl => _kind is EmbeddedSecurity.SaslPlaintext or EmbeddedSecurity.SaslSsl;

    public bool UsesTls => _authority is not null;

    public string? AuthorityPem => _authority?.CertificatePem;

    public string Protocol => (UsesSasl ? "SASL_" : "") + (_authority is null ? "PLAINTEXT" : "SSL");

    private bool Authenticates => UsesSasl || _kind == EmbeddedSecurity.MutualTls;

    public Dictionary<string, string> NodeConfig(bool isBroker, string[] hosts)
    {
        var config = new Dictionary<string, string>();
        if (_enforcesAcls)
        {
            config[AuthorizerCheck.Name] = AuthorizerCheck.Standard;
            config[AuthorizerCheck.SuperUsers] = $"User:ANONYMOUS;User:{Admin}";
        }

        if (!isBroker)
            return config;
        AddTlsConfig(config, hosts);
        if (UsesSasl)
            AddSaslConfig(config);

        return config;
    }

    private void AddTlsConfig(Dictionary<string, string> config, string[] hosts)
    {
        if (_authority is not null)
        {
            config[ListenerPrefix + "ssl.keystore.type"] = "PEM";
            var (certificatePem, keyPem) = _authority.IssuePair(
                "localhost",
                [.. hosts.Union(["localhost", ClusterNetwork.Host])],
                Validity
            );
            config[ListenerPrefix + "ssl.keystore.certificate.chain"] = certificatePem;
            config[ListenerPrefix + "ssl.keystore.key"] = keyPem;
        }

        if (_kind == EmbeddedSecurity.MutualTls)
        {
            config[ListenerPrefix + "ssl.client.auth"] = "required";
            config[ListenerPrefix + "ssl.truststore.type"] = "PEM";
            config[ListenerPrefix + "ssl.truststore.certificates"] = AuthorityPem!;
            config["ssl.principal.mapping.rules"] = "RULE:^CN=(.*)$/$1/,DEFAULT";
        }

        // The schema registry gets the same TLS settings as the clients' listener.
        var listenerTlsConfigs = config
            .Where(entry => entry.Key.StartsWith(ListenerPrefix + "ssl.", StringComparison.Ordinal))
            .ToList();
        foreach (var (name, value) in listenerTlsConfigs)
            config[RegistrySettings.SslPrefix + name[ListenerPrefix.Length..]] = value;
    }

    private void AddSaslConfig(Dictionary<string, string> config)
    {
        config[ListenerPrefix + "sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";
        config[ListenerPrefix + "plain.sasl.jaas.config"] = JaasModule.Format(
            JaasModule.Plain,
            Users.Select(user => ($"user_{user.Key}", user.Value))
        );
        var scramModule = JaasModule.Format(JaasModule.Scram);
        config[ListenerPrefix + "scram-sha-512.sasl.jaas.config"] = scramModule;
        config[ListenerPrefix + "scram-sha-256.sasl.jaas.config"] = scramModule;
    }

    public KafkaSecurityOptions ClientOptions(string user)
    {
        if (Authenticates && !Users.ContainsKey(user))
            throw new ArgumentException(
                $"The cluster has no user {user}. Its users are {string.Join(", ", Users.Keys)}.",
                nameof(user)
            );
        var options = new KafkaSecurityOptions
        {
            Protocol = _kind switch
            {
                EmbeddedSecurity.None => KafkaSecurityProtocol.Plaintext,
                EmbeddedSecurity.SaslPlaintext => KafkaSecurityProtocol.SaslPlaintext,
                EmbeddedSecurity.SaslSsl => KafkaSecurityProtocol.SaslSsl,
                _ => KafkaSecurityProtocol.Ssl,
            },
            CaCertificatePem = AuthorityPem,
        };
        if (UsesSasl)
            (options.Username, options.Password) = (user, Users[user]);
        if (_kind == EmbeddedSecurity.MutualTls)
            (options.CertificatePem, options.KeyPem) = _authority!.IssuePair(user, [], Validity);
        return options;
    }

    /// <summary>
    /// Returns the endpoint of a broker's schema registry, with the credentials of the user <c>admin</c>.
    /// </summary>
    public RegistryEndpoint RegistryAt(string url)
    {
        var options = ClientOptions(Admin);
        var properties = new Dictionary<string, string?>
        {
            ["basic.auth.user.info"] = options.Username is null ? null : $"{options.Username}:{options.Password}",
            ["ssl.truststore.type"] = "PEM",
            ["ssl.truststore.certificates"] = options.CaCertificatePem,
            ["ssl.keystore.type"] = options.KeyPem is null ? null : "PEM",
            ["ssl.keystore.certificate.chain"] = options.CertificatePem,
            ["ssl.keystore.key"] = options.KeyPem,
        };
        return RegistryEndpoint.From(url, properties.GetValueOrDefault, new(new OsFileSystem(), TimeProvider.System));
    }

    public IEnumerable<KeyValuePair<string, string>> LibrdkafkaConfig(string user)
    {
        var options = ClientOptions(user);
        (string Name, string? Value)[] settings =
        [
            ("security.protocol", Protocol.ToLowerInvariant()),
            ("sasl.mechanism", UsesSasl ? "PLAIN" : null),
            ("sasl.username", options.Username),
            ("sasl.password", options.Password),
            ("ssl.ca.pem", options.CaCertificatePem),
            ("ssl.certificate.pem", options.CertificatePem),
            ("ssl.key.pem", options.KeyPem),
        ];
        return settings
            .Where(setting => setting.Value is not null)
            .Select(setting => KeyValuePair.Create(setting.Name, setting.Value!));
    }
}
