using System.Text;
using System.Text.RegularExpressions;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.Testing;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.RecordSets;

/// <summary>A cluster on which tests write records, run `ottla records`, and read the result with a consumer.</summary>
internal sealed partial class RecordsCluster(Dictionary<string, string> config, EmbeddedKafka? embedded)
    : AdministeredCluster(config, embedded)
{
    public const string Customer =
        """{"type":"record","name":"Customer","fields":[{"name":"id","type":"int"},{"name":"email","type":["null","string"]}]}""";

    /// <summary>Its files are shared by all runs.</summary>
    public ToolRunner Runner { get; init; } = new();

    public static async Task<RecordsCluster> Start(int brokers = 1, Action<EmbeddedKafkaOptions>? configure = null)
    {
        var kafka = await InProcessCluster.Start(brokers, options =>
        {
            options.Config["offsets.topic.num.partitions"] = "1";
            options.Config["transaction.state.log.num.partitions"] = "1";
            // Tests write fixed timestamps that are past the default retention.
            options.Config["log.retention.ms"] = "-1";
            configure?.Invoke(options);
        });
        return new RecordsCluster(PropertiesOf(kafka, "admin", usesScram: false), kafka);
    }

    public static ProducerRecord Record(string topic, int partition, string? key, string? value) =>
        new(topic)
        {
            Partition = partition,
            Key = key is null ? null : Encoding.UTF8.GetBytes(key),
            Value = value is null ? null : Encoding.UTF8.GetBytes(value),
        };

    public static string Text(ReadOnlyMemory<byte>? field) =>
        field is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : "null";

    /// <summary>The options that a stopped action has printed for continuing.</summary>
    public static string Continuation(ToolRun run) => run.Error.Split("the same command:")[1].Trim();

    /// <param name="arguments">They are separated by spaces. Single or double quotes group words.</param>
    public Task<ToolRun> Run(string action, string arguments, ToolRunner? runner = null)
    {
        var words = Word().Matches(arguments).Select(word => word.Groups["text"].Value);
        return (runner ?? Runner).Run("records", [action, "--bootstrap-server", Servers, .. words]);
    }

    public async Task<ToolRun> Succeed(string action, string arguments, ToolRunner? runner = null)
    {
        var run = await Run(action, arguments, runner);
        Assert.True(run.Status == 0, $"{action} {arguments}\n{run.Out}{run.Error}");
        return run;
    }

    public async Task<ToolRun> Fail(string action, string arguments, string expected, ToolRunner? runner = null)
    {
        var run = await Run(action, arguments, runner);
        Assert.True(run.Status == 1 && run.Error.Contains(expected), $"{action} {arguments}\n{run.Out}{run.Error}");
        return run;
    }

    public string ReadFile(string path) => Encoding.UTF8.GetString(Runner.Files.ReadAll(path, int.MaxValue));

    /// <param name="configs">Each as NAME=VALUE.</param>
    public async Task Create(string topic, int partitions = 1, params string[] configs)
    {
        var values = configs.Select(pair => pair.Split('=')).ToDictionary(pair => pair[0], string? (pair) => pair[1]);
        (await Admin.CreateTopics([new NewTopic(topic) { Partitions = partitions, Configs = values }]))[0]
            .ThrowIfFailed();
        await TestWait.Until(
            () => Admin.DescribeTopics([topic]),
            found => found[0].Partitions.Count(one => one.Leader >= 0) == partitions
        );
    }

    public async Task Produce(params IEnumerable<ProducerRecord> records)
    {
        await using var producer = new Producer(Options, new ProducerOptions(), Platform);
        List<Task> deliveries = [];
        foreach (var record in records)
            deliveries.Add(await producer.Enqueue(record));
        await Task.WhenAll(deliveries);
    }

    /// <summary>Writes lines of KEY|VALUE as Avro, and registers the schemas.</summary>
    public async Task ProduceAvro(
        string topic,
        string lines,
        string valueSchema = Customer,
        string keySchema = "\"string\""
    )
    {
        var runner = new ToolRunner { Input = Encoding.UTF8.GetBytes(lines) }
            .WithFile("/v.avsc", valueSchema)
            .WithFile("/k.avsc", keySchema);
        var arguments =
            $"--bootstrap-server {Servers} --topic {topic} --schema-registry {Kafka.SchemaRegistryUrl} "
            + "--key-schema /k.avsc --value-schema /v.avsc --reader-property parse.key=true --reader-property key.separator=|";
        Assert.Equal("", (await runner.Run("console-producer", arguments.Split(' '))).Error);
    }

    /// <summary>Returns the producer of a transaction that has written the record, and is still open.</summary>
    public async Task<Producer> BeginTransaction(string id, ProducerRecord record)
    {
        var producer = new Producer(
            Options,
            new ProducerOptions { TransactionalId = id, TransactionTimeoutMs = 600_000 },
            Platform
        );
        await producer.InitTransactions();
        producer.BeginTransaction();
        await producer.Send(record);
        return producer;
    }

    /// <summary>Writes a record in a transaction, and waits until the log has the abort marker.</summary>
    public async Task Abort(ProducerRecord record)
    {
        var partition = new TopicPartition(record.Topic, record.Partition!.Value);
        var end = await OffsetAt(partition, -1);
        await using var producer = await BeginTransaction("aborting", record);
        await producer.AbortTransaction();
        await TestWait.Until(() => OffsetAt(partition, -1), offset => offset == end + 2);
    }

    /// <summary>Returns all records, also uncommitted ones, by partition and offset.</summary>
    public async Task<List<ConsumedRecord>> Read(string topic)
    {
        var described = await Admin.DescribeTopics([topic]);
        var ends = await Admin.ListOffsets(
            described[0].Partitions.ToDictionary(one => new TopicPartition(topic, one.Index), _ => -1L)
        );
        await using var consumer = new Consumer(Options, new ConsumerOptions { FetchMaxWaitMs = 10 }, Platform);
        consumer.Assign(ends.ToDictionary(end => end.Key, _ => (StartAt?)StartAt.Earliest));
        List<ConsumedRecord> records = [];
        await TestWait.Until(PollAllToEnd, isAtEnd => isAtEnd);
        return [.. records.OrderBy(record => record.Partition)];

        async Task<bool> PollAllToEnd()
        {
            while (await consumer.Poll(20) is { Count: > 0 } polled)
                records.AddRange(polled);
            return ends.All(end => consumer.Position(end.Key) >= end.Value.Offset);
        }
    }

    /// <summary>Returns all that a copy must keep, with one line for each record.</summary>
    public async Task<List<string>> Dump(string topic)
    {
        return (await Read(topic)).ConvertAll(record =>
        {
            var headers = record.Headers.Select(header =>
                $"{header.Key}={(header.Value is null ? "null" : Hex(header.Value))}"
            );
            return $"{record.Partition} {record.TimestampMs} {Hex(record.Key)} {Hex(record.Value)} {string.Join(',', headers)}";
        });

        static string Hex(ReadOnlyMemory<byte>? field) => field is { } bytes ? Convert.ToHexString(bytes.Span) : "null";
    }

    [GeneratedRegex("""'(?<text>[^']*)'|"(?<text>[^"]*)"|(?<text>\S+)""")]
    private static partial Regex Word();
}
