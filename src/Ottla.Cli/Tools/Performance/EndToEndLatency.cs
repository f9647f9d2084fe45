using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Performance;

/// <summary>`ottla e2e-latency` measures the latency from producer to consumer, one record at a time.</summary>
internal sealed class EndToEndLatency : OptionTool
{
    private const int PollTimeoutMs = 60_000;
    private const int RecordsPerProgressLine = 1_000;
    private const string PositionalUsage =
        "bootstrap-server topic num-records producer-acks record-size [optional] command-config";

    private readonly Option _bootstrapServer;
    private readonly Option _topic;
    private readonly Option _recordCount;
    private readonly Option _acks;
    private readonly Option _valueSize;
    private readonly Option _config;
    private readonly Option _keySize;
    private readonly Option _headerCount;
    private readonly Option _headerKeySize;
    private readonly Option _headerValueSize;

    public EndToEndLatency()
    {
        _bootstrapServer = Parser.Value(
            "bootstrap-server",
            "String: bootstrap-server",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _topic = Parser.Value(
            "topic",
            "String: topic-name",
            "The topic. It is created if it does not exist.",
            required: true
        );
        _recordCount = Parser.Value("num-records", "Integer: count", "Number of records to produce.", required: true);
        _acks = Parser.Value(
            "producer-acks",
            "String: producer-acks",
            "The producer's acks setting: 1 or all.",
            required: true
        );
        _valueSize = Parser.Value("record-size", "Integer: bytes", "Value size in bytes.", required: true);
        _config = Parser.OptionalValue(
            "command-config",
            "String: config-file",
            "Properties file for the producer and the consumer."
        );
        _keySize = Parser.OptionalValue("record-key-size", "Integer: bytes", "Key size in bytes.", "0");
        _headerCount = Parser.OptionalValue("num-headers", "Integer: count", "Number of headers per record.", "0");
        _headerKeySize = Parser.OptionalValue(
            "record-header-key-size",
            "Integer: bytes",
            "Header key size in bytes.",
            "0"
        );
        _headerValueSize = Parser.OptionalValue(
            "record-header-size",
            "Integer: bytes",
            "Header value size in bytes.",
            "0"
        );
    }

    protected override string Purpose =>
        "This tool records the average end to end latency for a single message to travel through Kafka.";

    /// <summary>Converts the deprecated form with five or six positional arguments.</summary>
    protected override string[] TranslateLegacyArguments(string[] args, CliContext context)
    {
        var hasOptions = args.Any(arg =>
            Parser.IsKnownOption(arg) || (arg.StartsWith('-') && RemovedOptions.Explain(arg) is not null)
        );
        if (args.Length == 0 || hasOptions)
            return args;
        if (args.Length is not (5 or 6))
        {
            throw new ToolException(
                $"Invalid number of arguments. Expected 5 or 6 positional arguments, but got {args.Length}. Usage: {PositionalUsage}"
            );
        }

        Option[] optionsByPosition = [_bootstrapServer, _topic, _recordCount, _acks, _valueSize, _config];
        context.Out.WriteLine(
            "WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named arguments instead: "
                + string.Join(", ", optionsByPosition.Select(o => $"--{o.Name}"))
        );
        var translated = new List<string>();
        foreach (var (value, option) in args.Zip(optionsByPosition))
        {
            translated.Add($"--{option.Name}");
            translated.Add(value);
        }

        return [.. translated];
    }

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_bootstrapServer, _topic, _recordCount, _acks, _valueSize);
        if (options.Text(_acks) is not ("1" or "all"))
        {
            throw new UsageException(
                "Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'."
            );
        }

        var settings = options.Text(_config) is { } file ? PropertyList.ReadFile(file, context) : [];
        settings["bootstrap.servers"] = options.Text(_bootstrapServer)!;
        var topic = options.Text(_topic)!;
        try
        {
            var partitions = await GetOrCreatePartitions(settings, topic, context);
            await using var producer = Clients.CreateProducer(
                new(settings) { ["acks"] = options.Text(_acks)!, ["linger.ms"] = "0" },
                context
            );
            await using var consumer = Clients.CreateConsumer(
                new(settings) { ["enable.auto.commit"] = "false", ["fetch.max.wait.ms"] = "0" },
                context
            );
            consumer.Assign(partitions.ToDictionary(p => p, _ => (StartAt?)StartAt.Latest));
            // Resolve the end offsets before the first record is sent.
            while (partitions.Any(p => consumer.Position(p) is null))
                await consumer.Poll(0, context.Cancelled);
            await Measure(producer, consumer, options, topic, context);
            return 0;
        }
        catch (BrokerException failed)
        {
            throw new ToolException(Failures.FormatWithExceptionName(failed));
        }
    }

    private static async Task<IReadOnlyList<TopicPartition>> GetOrCreatePartitions(
        Dictionary<string, string> settings,
        string topic,
        CliContext context
    )
    {
        using var admin = Clients.CreateAdmin(settings["bootstrap.servers"], settings, context);
        var described = await admin.DescribeTopics([topic], cancellation: context.Cancelled);
        var found = described.FirstOrDefault(t => t.Error == ErrorCode.None);
        if (found is not null)
            return [.. found.Partitions.Select(p => new TopicPartition(topic, p.Index))];
        context.Out.WriteLine(
            $"Topic \"{topic}\" does not exist. Will create topic with 1 partition(s) and replication factor = 1"
        );
        var newTopic = new NewTopic(topic) { Partitions = 1, ReplicationFactor = 1 };
        var results = await admin.CreateTopics([newTopic], cancellation: context.Cancelled);
        results[0].ThrowIfFailed();
        return [new TopicPartition(topic, 0)];
    }

    private async Task Measure(
        Producer producer,
        Consumer consumer,
        ParsedOptions options,
        string topic,
        CliContext context
    )
    {
        var latencies = new Latencies();
        var totalMs = 0.0;
        var count = options.Int(_recordCount)!.Value;
        for (var i = 0; i < count; i++)
        {
            var record = RandomRecord(topic, options, context.Random);
            var sentTimestamp = context.Time.GetTimestamp();
            await producer.Send(record, context.Cancelled);
            var received = await consumer.Poll(PollTimeoutMs, context.Cancelled);
            var ms = context.Time.GetElapsedTime(sentTimestamp).TotalMilliseconds;
            VerifyRoundTrip(record, received);
            if (i % RecordsPerProgressLine == 0)
                context.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{i}\t{ms:0.0######}"));
            totalMs += ms;
            latencies.Add((long)ms);
        }

        context.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Avg latency: {totalMs / count:F4} ms"));
        context.Out.WriteLine(
            $"Percentiles: 50th = {latencies.Quantile(0.5)}, 99th = {latencies.Quantile(0.99)}, 99.9th = {latencies.Quantile(0.999)}"
        );
    }

    private ProducerRecord RandomRecord(string topic, ParsedOptions options, Random random)
    {
        var keySize = options.Int(_keySize) ?? 0;
        return new ProducerRecord(topic)
        {
            Key = keySize > 0 ? (ReadOnlyMemory<byte>?)RandomLetters(keySize, random) : null,
            Value = RandomLetters(options.Int(_valueSize)!.Value, random),
            Headers =
            [
                .. Enumerable.Range(0, options.Int(_headerCount)!.Value).Select(_ => RandomHeader(options, random)),
            ],
        };
    }

    private RecordHeader RandomHeader(ParsedOptions options, Random random)
    {
        var key = System.Text.Encoding.ASCII.GetString(RandomLetters(options.Int(_headerKeySize)!.Value, random));
        var value = RandomLetters(options.Int(_headerValueSize)!.Value, random);
        return new RecordHeader(key, value);
    }

    /// <summary>
    /// Checks that exactly the sent record was received. Another producer on the topic would distort the measurement.
    /// </summary>
    private static void VerifyRoundTrip(ProducerRecord sent, IReadOnlyList<ConsumedRecord> received)
    {
        if (received.Count == 0)
            throw new ToolException($"poll() timed out before finding a result (timeout:[{PollTimeoutMs}ms])");
        if (received.Count > 1)
            throw new ToolException(
                $"Only one result was expected during this test. We found [{received.Count}]: is another producer writing to the topic?"
            );
        if (!BytesEqual(sent.Value, received[0].Value) || !BytesEqual(sent.Key, received[0].Key))
            throw new ToolException(
                $"The message read at offset {received[0].Offset} did not match the message sent: is another producer writing to the topic?"
            );
    }

    private static bool BytesEqual(ReadOnlyMemory<byte>? a, ReadOnlyMemory<byte>? b)
    {
        if (a is null || b is null)
            return a is null && b is null;
        return a.Value.Span.SequenceEqual(b.Value.Span);
    }

    private static byte[] RandomLetters(int count, Random random)
    {
        var letters = new byte[count];
        for (var i = 0; i < count; i++)
            letters[i] = (byte)random.Next('A', 'Z' + 1);
        return letters;
    }
}
