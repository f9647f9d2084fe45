using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Runtime.Platform;
using Ottla.Security.Sasl;

namespace Ottla.Client;

/// <summary>
/// The entry point of the client: create one per cluster and share it. It works with any Kafka cluster.
/// </summary>
/// <remarks>
/// It is thread-safe, connects on first use and starts no threads. Disposing it closes its producers and consumers.
/// </remarks>
public sealed class KafkaClient : IKafkaClient, IDisposable
{
    private readonly Lock _lock = new();

    /// <summary>Uses .NET's asynchronous sockets instead of polling threads. Null if one is supplied.</summary>
    private readonly OsTransport? _ownTransport;

    /// <summary>The open producers and consumers. The value is true for a producer.</summary>
    private readonly Dictionary<IAsyncDisposable, bool> _isProducerByOpenClient = [];

    private readonly KafkaProducerOptions _producerDefaults;
    private readonly KafkaConsumerOptions _consumerDefaults;

    /// <summary>Settings by their Kafka names, such as <c>linger.ms</c>. They override the typed options.</summary>
    private readonly Dictionary<string, string> _properties;
    private readonly ClientContext _context;
    private readonly AdminClient _admin;
    private readonly IDisposable? _tokenRenewal;
    private bool _isDisposed;

    /// <summary>Creates a client with the default options.</summary>
    /// <param name="bootstrapServers">The brokers to connect to first, as <c>host:port,host:port</c>.</param>
    /// <exception cref="Settings.SettingException">An address is invalid.</exception>
    public KafkaClient(string bootstrapServers, ILoggerFactory? loggerFactory = null)
        : this(new KafkaClientOptions { BootstrapServers = bootstrapServers }, loggerFactory) { }

    /// <summary>Creates a client. Later changes to the options have no effect.</summary>
    /// <exception cref="Settings.SettingException">An option is invalid.</exception>
    public KafkaClient(KafkaClientOptions options, ILoggerFactory? loggerFactory = null)
        : this(options, loggerFactory, new ShutdownBudget(TimeProvider.System), ClientPlatform.System) { }

    /// <param name="shutdown">
    /// Lets all clients of an application host share one close timeout when the host stops.
    /// </param>
    internal KafkaClient(
        KafkaClientOptions options,
        ILoggerFactory? loggerFactory,
        ShutdownBudget shutdown,
        ClientPlatform platform
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        var clientOptions = options.ToClientOptions();
        options.ValidateDefaults();
        var log = loggerFactory?.CreateLogger("Ottla.Client") ?? NullLogger.Instance;
        if (loggerFactory is not null)
            clientOptions = clientOptions with { Waiting = reason => ClientLog.Waiting(log, reason) };
        _producerDefaults = options.Producer.CopyTo(new KafkaProducerOptions());
        _consumerDefaults = options.Consumer.CopyTo(new KafkaConsumerOptions());
        _properties = new Dictionary<string, string>(options.Properties);
        _ownTransport = platform.Transport is null ? new OsTransport(polls: false) : null;
        _context = new ClientContext(
            clientOptions,
            platform.Transport ?? _ownTransport!,
            log,
            options.CloseTimeout,
            Unregister
        )
        {
            Shutdown = shutdown,
            Platform = platform,
        };
        // If the application registers this client for dependency injection more than once, with different bootstrap
        // servers, ReplacedServers has the earlier ones. All of them must belong to one cluster.
        if (options.ReplacedServers.Count > 0)
        {
            var check = new SameClusterCheck(clientOptions, [.. options.ReplacedServers], _context.NewPlatform);
            _context = _context with { Options = clientOptions with { BeforeConnecting = check.Verify } };
        }

        Warn(options.Warnings.Concat(IgnoredSettings.FindForClient(options, clientOptions)));
        _admin = CreateAdminClient();
        Admin = new KafkaAdmin(_admin);
        _tokenRenewal = (clientOptions.Security?.Sasl as IRenewableCredentials)?.RenewInBackground();
    }

    /// <inheritdoc/>
    public IKafkaAdmin Admin { get; }

    internal TimeProvider Time => _context.Time;

    /// <inheritdoc/>
    public IKafkaProducer<TKey, TValue> CreateProducer<TKey, TValue>(
        Action<KafkaProducerOptions<TKey, TValue>>? configure = null
    ) => NewProducer(valueSerializer: null, configure);

    /// <inheritdoc/>
    public IKafkaProducer<TKey, TValue> CreateProducer<TKey, TValue>(
        JsonTypeInfo<TValue> valueType,
        Action<KafkaProducerOptions<TKey, TValue>>? configure = null
    ) => NewProducer(KafkaSerializers.Json(valueType), configure);

    /// <inheritdoc/>
    public IKafkaConsumer<TKey, TValue> CreateConsumer<TKey, TValue>(
        string? groupId,
        Action<KafkaConsumerOptions<TKey, TValue>>? configure = null
    ) => NewConsumer(groupId, BuildConsumerOptions(valueDeserializer: null, configure));

    /// <inheritdoc/>
    public IKafkaConsumer<TKey, TValue> CreateConsumer<TKey, TValue>(
        string? groupId,
        JsonTypeInfo<TValue> valueType,
        Action<KafkaConsumerOptions<TKey, TValue>>? configure = null
    ) => NewConsumer(groupId, BuildConsumerOptions(KafkaSerializers.Json(valueType), configure));

    /// <inheritdoc/>
    public IKafkaShareConsumer<TKey, TValue> CreateShareConsumer<TKey, TValue>(
        string groupId,
        Action<KafkaConsumerOptions<TKey, TValue>>? configure = null
    ) => NewShareConsumer(groupId, BuildConsumerOptions(valueDeserializer: null, configure));

    /// <inheritdoc/>
    public IKafkaShareConsumer<TKey, TValue> CreateShareConsumer<TKey, TValue>(
        string groupId,
        JsonTypeInfo<TValue> valueType,
        Action<KafkaConsumerOptions<TKey, TValue>>? configure = null
    ) => NewShareConsumer(groupId, BuildConsumerOptions(KafkaSerializers.Json(valueType), configure));

    /// <summary>
    /// Creates a low-level admin client, which has all operations of Kafka's admin tools. The caller disposes it.
    /// </summary>
    public AdminClient CreateAdminClient() => new(_context.Options, _context.NewPlatform());

    /// <summary>
    /// Closes the consumers, and then the producers, all within one <see cref="KafkaClientOptions.CloseTimeout"/>.
    /// </summary>
    /// <exception cref="BrokerException">Enqueued records were not delivered.</exception>
    public async ValueTask DisposeAsync()
    {
        _context.Shutdown.Begin();
        var openProducers = new List<IAsyncDisposable>();
        var openConsumers = new List<IAsyncDisposable>();
        lock (_lock)
        {
            _isDisposed = true;
            foreach (var (client, isProducer) in _isProducerByOpenClient)
            {
                if (isProducer)
                    openProducers.Add(client);
                else
                    openConsumers.Add(client);
            }
        }

        // Close the consumers first, because a revocation callback may still use a producer.
        var consumers = Task.WhenAll(openConsumers.Select(consumer => consumer.DisposeAsync().AsTask()));
        await consumers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var producers = Task.WhenAll(openProducers.Select(producer => producer.DisposeAsync().AsTask()));
        await producers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _tokenRenewal?.Dispose();
        _admin.Dispose();
        _ownTransport?.Dispose();
        // Rethrow the failures that were suppressed above, now that everything is closed.
        await Task.WhenAll(producers, consumers).ConfigureAwait(false);
    }

    /// <summary>Does the same as <see cref="DisposeAsync"/>, but blocks the calling thread.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <inheritdoc cref="ShareGroupConfig.Read"/>
    internal Task<ShareGroupConfig> ReadShareGroupConfig(string groupId, CancellationToken cancellation) =>
        ShareGroupConfig.Read(_admin, groupId, cancellation);

    private KafkaProducer<TKey, TValue> NewProducer<TKey, TValue>(
        IKafkaSerializer<TValue>? valueSerializer,
        Action<KafkaProducerOptions<TKey, TValue>>? configure
    )
    {
        var options = _producerDefaults.CopyTo(
            new KafkaProducerOptions<TKey, TValue> { ValueSerializer = valueSerializer }
        );
        configure?.Invoke(options);
        var properties = _properties
            .Where(property => !options.IgnoredProperties.Contains(property.Key))
            .ToDictionary();
        Warn(IgnoredSettings.FindOverridden(options.ToProperties(), _producerDefaults.ToProperties(), properties));
        return CreateAndRegister(
            () => new KafkaProducer<TKey, TValue>(_context, options, options.ToProducerOptions(properties)),
            isProducer: true
        );
    }

    private KafkaConsumerOptions<TKey, TValue> BuildConsumerOptions<TKey, TValue>(
        IKafkaDeserializer<TValue>? valueDeserializer,
        Action<KafkaConsumerOptions<TKey, TValue>>? configure
    )
    {
        var options = _consumerDefaults.CopyTo(
            new KafkaConsumerOptions<TKey, TValue> { ValueDeserializer = valueDeserializer }
        );
        configure?.Invoke(options);
        return options;
    }

    private KafkaConsumer<TKey, TValue> NewConsumer<TKey, TValue>(
        string? groupId,
        KafkaConsumerOptions<TKey, TValue> options
    )
    {
        var effective = options.ToConsumerOptions(groupId, _properties);
        Warn(IgnoredSettings.FindForConsumer(options, effective));
        Warn(
            IgnoredSettings.FindOverridden(
                options.ToProperties(_properties),
                _consumerDefaults.ToProperties(_properties),
                _properties
            )
        );
        return CreateAndRegister(
            () => new KafkaConsumer<TKey, TValue>(_context, new KafkaAdmin(_admin), options, effective),
            isProducer: false
        );
    }

    private KafkaShareConsumer<TKey, TValue> NewShareConsumer<TKey, TValue>(
        string groupId,
        KafkaConsumerOptions<TKey, TValue> options
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        Warn(IgnoredSettings.FindForShareConsumer(groupId, options, _consumerDefaults, _properties));
        var isolationCheck = IgnoredSettings.ChoosesReadCommitted(options, _properties)
            ? new ShareIsolationCheck(_admin, groupId, _context.Time, _context.Log)
            : null;
        return CreateAndRegister(
            () =>
                new KafkaShareConsumer<TKey, TValue>(
                    _context,
                    new RecordDecoder<TKey, TValue>(options),
                    options.ToShareOptions(groupId, _properties),
                    isolationCheck
                ),
            isProducer: false
        );
    }

    private void Warn(IEnumerable<string> problems)
    {
        if (!_context.Log.IsEnabled(LogLevel.Warning))
            return;
        foreach (var problem in problems)
            ClientLog.IgnoredSetting(_context.Log, problem);
    }

    private T CreateAndRegister<T>(Func<T> create, bool isProducer)
        where T : IAsyncDisposable
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var created = create();
            _isProducerByOpenClient.Add(created, isProducer);
            return created;
        }
    }

    private void Unregister(IAsyncDisposable closed)
    {
        lock (_lock)
            _isProducerByOpenClient.Remove(closed);
    }
}
