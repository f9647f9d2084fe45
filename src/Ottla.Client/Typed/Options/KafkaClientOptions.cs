using Ottla.Client.Settings;

namespace Ottla.Client;

/// <summary>
/// Options of a <see cref="KafkaClient"/>. They can be bound from configuration, such as <c>appsettings.json</c>.
/// </summary>
public sealed class KafkaClientOptions
{
    /// <summary>The brokers to connect to first, as <c>host:port,host:port</c>. Required.</summary>
    public string BootstrapServers { get; set; } = "";

    /// <summary>The name of the application in the brokers' logs, metrics and quotas.</summary>
    public string ClientId { get; set; } = "ottla";

    /// <summary>How long one request waits for its response. The default is 30 seconds.</summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long an admin call or an offset commit may take, including retries. The default is 60 seconds.
    /// </summary>
    public TimeSpan ApiTimeout { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>How long closing a producer or consumer waits for the brokers. The default is 20 seconds.</summary>
    /// <remarks>
    /// When the client is disposed or its host stops, all its producers and consumers share this time.
    /// </remarks>
    public TimeSpan CloseTimeout { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>TLS and SASL.</summary>
    public KafkaSecurityOptions Security { get; set; } = new();

    /// <summary>The defaults of the client's producers.</summary>
    public KafkaProducerOptions Producer { get; set; } = new();

    /// <summary>The defaults of the client's consumers.</summary>
    public KafkaConsumerOptions Consumer { get; set; } = new();

    /// <summary>
    /// Further settings by the names of the Java client, such as <c>metadata.max.age.ms</c>. They override the other
    /// options.
    /// </summary>
    public IDictionary<string, string> Properties { get; } = new Dictionary<string, string>();

    /// <summary>Problems that were found while the options were bound. The client logs them.</summary>
    internal List<string> Warnings { get; } = [];

    /// <summary>
    /// The bootstrap servers that were overwritten when the same client was registered again for dependency injection.
    /// The client connects only if they belong to the same cluster as <see cref="BootstrapServers"/>.
    /// </summary>
    internal List<string> ReplacedServers { get; } = [];

    /// <summary>
    /// Checks the options without connecting. <see cref="KafkaClient"/> does this when it is created.
    /// </summary>
    /// <exception cref="SettingException">An option is invalid. The message names it.</exception>
    public void Validate()
    {
        ToClientOptions();
        ValidateDefaults();
    }

    /// <summary>
    /// Validates the producer and consumer defaults by converting them. The group ID is a placeholder.
    /// </summary>
    internal void ValidateDefaults()
    {
        Producer.ToProducerOptions(Properties);
        Consumer.ToConsumerOptions("group", Properties);
    }

    internal ClientOptions ToClientOptions()
    {
        OptionChecks.Require(
            !string.IsNullOrWhiteSpace(BootstrapServers),
            nameof(BootstrapServers),
            BootstrapServers,
            "it is required; set it to one string such as \"localhost:9092\" or \"kafka1:9092,kafka2:9092\""
        );
        OptionChecks.NotNull(ClientId);
        OptionChecks.NotNull(Security);
        OptionChecks.NotNull(Producer);
        OptionChecks.NotNull(Consumer);
        // This call only validates the timeout.
        OptionProperties.ValidatedMilliseconds(CloseTimeout, least: 0);
        var properties = new OptionProperties
        {
            ["bootstrap.servers"] = BootstrapServers,
            ["client.id"] = ClientId,
            ["request.timeout.ms"] = OptionProperties.ValidatedMilliseconds(RequestTimeout, least: 1),
            ["default.api.timeout.ms"] = OptionProperties.ValidatedMilliseconds(ApiTimeout, least: 1),
        };
        Security.AddTo(properties, Properties);
        var settings = properties.ApplyOverrides(Properties);
        if (Security.OAuthTokenProvider is null)
            return ClientOptions.From(settings);

        // Kafka properties cannot express the token callback. So parse them without SASL, and add the OAuth client
        // afterwards.
        var usesTls = settings.OneOfAnyCase("security.protocol", "", "SASL_SSL", "SASL_PLAINTEXT") == "SASL_SSL";
        var transport = new Dictionary<string, string> { ["security.protocol"] = usesTls ? "SSL" : "PLAINTEXT" };
        var options = ClientOptions.From(properties.ApplyOverrides(transport));
        return options with { Security = new(options.Security?.Tls, Security.CreateOAuthClient(RequestTimeout)) };
    }
}
