using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.ClusterCopy.State;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Reading;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>
/// The clients of one cluster. They use only the connection settings of the properties file, so that no consumer or
/// producer setting there can make an action skip, reorder or lose records. `default.api.timeout.ms` bounds each wait.
/// </summary>
internal sealed class ClusterClients : IDisposable
{
    /// <summary>Half of the default `max.message.bytes`. The producer splits a batch that a topic refuses.</summary>
    private const int BatchBytes = 512 << 10;

    /// <summary>The default `socket.request.max.bytes`, so only the destination limits a record's size.</summary>
    private const int RequestBytesMax = 100 << 20;

    private readonly ClientOptions _options;
    private readonly CliContext _context;

    private ClusterClients(
        string servers,
        Dictionary<string, string> properties,
        string? registryUrl,
        CliContext context
    )
    {
        _context = context;
        _options = Clients.CreateOptionsFrom(servers, properties, context) with
        {
            Waiting = Notify,
            PushesMetrics = false,
        };
        Admin = Clients.CreateAdmin(servers, properties, context);
        var locator = new RegistryLocator(registryUrl, url => RegistryOption.CreateClient(url, properties, context));
        Registry = new RegistryLookup(cancellation => locator.Find(Admin, cancellation));
    }

    public AdminClient Admin { get; }

    public RegistryLookup Registry { get; }

    public static ClusterClients Connect(
        ParsedCommand command,
        CommandOption servers,
        CommandOption config,
        CommandOption registry,
        CliContext context
    ) =>
        new(
            command.Text(servers)!,
            Clients.ReadProperties(command.Text(config), context),
            command.Text(registry),
            context
        );

    public Consumer CreateConsumer(IsolationLevel isolation, bool showsAborted = false) =>
        new(_options, RecordScan.OptionsFor(isolation, showsAborted), Clients.CreatePlatform(_context));

    public RecordScan CreateScan(Consumer consumer, IReadOnlyList<OffsetRange> ranges, Action<long>? onProgress) =>
        new(consumer, ranges, TimeSpan.FromMilliseconds(_options.ApiTimeoutMs), _context.Time)
        {
            OnProgress = onProgress,
            OnStall = Notify,
        };

    public Producer CreateProducer(ParsedCommand command)
    {
        var options = new ProducerOptions
        {
            BatchSizeBytes = BatchBytes,
            MaxRequestSizeBytes = RequestBytesMax,
            Compression = Enum.Parse<CompressionType>(command.Text(RecordsOptions.Compression)!, ignoreCase: true),
            MaxBlockMs = _options.ApiTimeoutMs,
            DeliveryTimeoutMs = _options.ApiTimeoutMs,
        };
        return new Producer(_options, options, Clients.CreatePlatform(_context));
    }

    /// <exception cref="ToolException">A topic is missing or hidden.</exception>
    public async Task<IReadOnlyList<TopicDescription>> DescribeTopics(IReadOnlyCollection<string> names)
    {
        var topics = await Admin.DescribeTopics(names, cancellation: _context.Cancelled);
        if (topics.FirstOrDefault(topic => topic.Error != ErrorCode.None) is not { } failed)
            return topics;
        throw new ToolException(
            failed.Error switch
            {
                ErrorCode.UnknownTopicOrPartition => $"Topic {failed.Name} does not exist.",
                ErrorCode.TopicAuthorizationFailed => $"You have no permission for topic {failed.Name}.",
                _ => $"Cannot describe topic {failed.Name}: {failed.Error.ProtocolName()}.",
            }
        );
    }

    public void Dispose() => Admin.Dispose();

    private void Notify(string reason) => _context.WriteNotice($"ottla: {reason}");
}
