using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Client.SchemaRegistry;
using Ottla.Extensions.Hosting;
using Ottla.Testing;
using Ottla.TestSupport.Clients;

namespace Ottla.Hosting.Tests;

/// <summary>
/// Checks the delivery guarantees of docs/hosting.md. The seed decides the keys, the failures and the order
/// of events.
/// </summary>
[Long]
public sealed class DeliveryPropertyTests : IAsyncLifetime
{
    private const int Partitions = 3;
    private const int RecordsPerStep = 90;
    private const int MaxInFlight = 12;
    private const int MaxPollRecords = 8;

    private static readonly JsonTypeInfo<int> Numbers = JsonSerializerOptions.Default.GetTypeInfo<int>();

    private readonly ConcurrentDictionary<int, PlannedRecord> _plan = new();
    private readonly ConcurrentDictionary<int, bool> _tried = new();
    private readonly ConcurrentQueue<int> _handled = new();
    private readonly List<Member> _members = [];
    private readonly Interceptor _http = new();
    private readonly RecordedLogs _logs = new();
    private EmbeddedKafka _kafka = null!;
    private EmbeddedKafka _registryNode = null!;
    private SchemaRegistryClient _registry = null!;
    private Random _random = null!;
    private Kind _kind;
    private KafkaGroupProtocol _protocol;
    private int _tokenFailuresLeft;
    private int _repeatsMax;

    public enum Kind
    {
        Plain,
        Batch,
        Parallel,
        Queue,
    }

    private enum Behavior
    {
        Succeeds,
        FailsOnce,
        AlwaysFails,
        SeeksOnce,
    }

    public static MatrixTheoryData<Kind, int> Runs => new(Enum.GetValues<Kind>(), [0, 1]);

    public async ValueTask InitializeAsync()
    {
        _kafka = await UnsignedTokens.StartCluster(EmbeddedSecurity.SaslPlaintext);
        _registryNode = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);
        await _kafka.CreateTopicAsync("t", Partitions);
        await _kafka.CreateTopicAsync("failed");
    }

    public async ValueTask DisposeAsync()
    {
        while (_members.Count > 0)
            await StopMember();
        _registry.Dispose();
        _http.Dispose();
        await _kafka.DisposeAsync();
        await _registryNode.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Runs))]
    public async Task Every_record_is_handled_or_dead_lettered_in_the_order_of_its_key_with_bounded_repeats(
        Kind kind,
        int run
    )
    {
        var seed = Seeds.First + (2 * (int)kind) + run;
        TestContext.Current.TestOutputHelper!.WriteLine($"Seed {seed}");
        (_kind, _random, _protocol) = (kind, new Random(seed), (KafkaGroupProtocol)run);
        var timeout = kind == Kind.Queue ? TimeSpan.Zero : TestWait.Timeout;
        _registry = new(
            new SchemaRegistryOptions
            {
                Url = _registryNode.SchemaRegistryUrl,
                HttpHandler = _http,
                RetryTimeout = timeout,
            }
        );
        await StartMember();
        Func<Task>[] events = [StartMember, Restart, Restart, RegistryOutage, TokenOutage, Pause];
        _random.Shuffle(events);
        foreach (var disturb in events)
        {
            await TestWait.Until(() =>
                kind == Kind.Queue || _members.TrueForAll(member => member.Consumer is not null)
            );
            await ProduceUntilHandling(_ => true);
            await disturb();
        }

        await _kafka.WaitForGroupAsync("g", "t");
        while (_members.Count > 0)
            await StopMember();
        var letters = (await _kafka.ReadAllAsync("failed"))
            .Select(letter => int.Parse(letter.ValueBytes.AsSpan(5)))
            .ToList();
        Assert.Equal(_plan.Keys.Order(), _handled.Union(letters).Order());
        Assert.Equal(
            _plan.Keys.Where(id => _plan[id].Behavior == Behavior.AlwaysFails).Order(),
            letters.Distinct().Order()
        );
        var repeats = _handled.Count + letters.Count - _plan.Count;
        Assert.True(
            repeats <= _repeatsMax,
            $"{repeats} records were repeated, and {_repeatsMax} may be. Log:\n{_logs.Text}"
        );
        if (kind != Kind.Queue)
            Assert.All(_handled.Distinct().GroupBy(id => _plan[id].Key), ids => Assert.Equal(ids.Order(), ids));
    }

    private async Task Restart()
    {
        await StopMember();
        await StartMember();
    }

    private async Task RegistryOutage()
    {
        _http.Failure = HttpStatusCode.ServiceUnavailable;
        var before = _http.Requests;
        await Produce();
        await TestWait.Until(() => _http.Requests >= before + 2);
        await Restart();
        _http.Failure = null;
    }

    private async Task TokenOutage()
    {
        Volatile.Write(ref _tokenFailuresLeft, 2);
        if (_kind == Kind.Queue)
            Interlocked.Add(ref _repeatsMax, MaxPollRecords);
        _kafka.Faults.DropNext(_kind == Kind.Queue ? "ShareFetch" : "Fetch");
        await TestWait.Until(() => _tokenFailuresLeft <= 0);
    }

    private async Task Pause()
    {
        var partition = new KafkaPartition("t", _random.Next(Partitions));
        foreach (var member in _members)
            member.Consumer?.Pause(partition);
        await ProduceUntilHandling(record => record.Partition != partition.Partition);
        foreach (var member in _members)
            member.Consumer?.Resume(partition);
    }

    private async Task ProduceUntilHandling(Func<PlannedRecord, bool> isAwaited)
    {
        var first = _plan.Count;
        await Produce();
        await TestWait.Until(() => _handled.Any(id => id >= first && isAwaited(_plan[id])));
    }

    /// <summary>
    /// Each call uses a new schema, so that the consumers need the registry. Half of the records have one key.
    /// </summary>
    private async Task Produce()
    {
        using var registry = new SchemaRegistryClient(_registryNode.SchemaRegistryUrl);
        var serde = new JsonSchemaSerde<int>(registry, Numbers, schema: $$"""{"title":"from {{_plan.Count}}"}""");
        var context = new KafkaSerializationContext("t", false, []);
        await serde.PrepareAsync(0, context, CancellationToken.None);
        var records = new List<EmbeddedRecord>();
        foreach (var id in Enumerable.Range(_plan.Count, RecordsPerStep))
        {
            var behavior = _random.Next(15) == 0 ? (Behavior)_random.Next(1, 4) : Behavior.Succeeds;
            var planned = _plan[id] = new PlannedRecord(
                Key: _random.Next(2) * _random.Next(30),
                behavior,
                WorkMs: _random.Next(3)
            );
            var bytes = new ArrayBufferWriter<byte>();
            serde.Serialize(id, bytes, context);
            records.Add(
                new("t")
                {
                    Key = $"{planned.Key}",
                    ValueBytes = bytes.WrittenSpan.ToArray(),
                    Partition = planned.Partition,
                }
            );
        }

        await _kafka.ProduceAsync(records);
    }

    private async Task StartMember()
    {
        var (app, member) = (Host.CreateEmptyApplicationBuilder(null), new Member());
        var kafka = app.Services.AddSingleton<ILoggerFactory>(_logs).AddKafka(_kafka.BootstrapServers, ConfigureClient);
        Action<KafkaHandlerOptions<string, int>> configure = options => ConfigureHandler(options, member);
        if (_kind == Kind.Batch)
            kafka.AddBatchConsumer("g", "t", (batch, _, _) => Handle(member, batch), configure);
        else if (_kind == Kind.Queue)
            kafka.AddQueueWorker("g", "t", (job, _, _) => Handle(member, [job]), configure);
        else
            kafka.AddConsumer("g", "t", (record, _, _) => Handle(member, [record]), configure);
        member.Host = app.Build();
        _members.Add(member);
        await member.Host.StartAsync();

        // Each stop and the dropped connection can each use up one delivery attempt of a job.
        if (_kind != Kind.Queue || !_plan.IsEmpty)
            return;
        await member
            .Host.Services.GetRequiredService<IKafkaAdmin>()
            .SetGroupConfigAsync("g", "share.delivery.count.limit", "10");
    }

    private async Task StopMember()
    {
        using var host = _members[0].Host;
        _members.RemoveAt(0);
        if (_kind == Kind.Queue)
            Interlocked.Add(ref _repeatsMax, MaxPollRecords);
        await host.StopAsync();
        var execution = host.Services.GetServices<IHostedService>().OfType<BackgroundService>().Single().ExecuteTask!;
        Assert.Null(execution.Exception);
    }

    private void ConfigureClient(KafkaClientOptions options)
    {
        options.Consumer.FetchMaxWait = options.Consumer.AutoCommitInterval = TimeSpan.FromMilliseconds(20);
        options.Consumer.HeartbeatInterval = TimeSpan.FromMilliseconds(50);
        (options.Consumer.GroupProtocol, options.Consumer.MaxPollRecords) = (_protocol, MaxPollRecords);
        options.Security.Protocol = KafkaSecurityProtocol.SaslPlaintext;
        options.Security.OAuthTokenProvider = _ =>
            Interlocked.Decrement(ref _tokenFailuresLeft) >= 0
                ? throw new HttpRequestException()
                : UnsignedTokens.Issue(TimeSpan.Zero);
    }

    private void ConfigureHandler(KafkaHandlerOptions<string, int> options, Member member)
    {
        (options.MaxAttempts, options.RetryDelay, options.DeadLetterTopic) = (
            2,
            TimeSpan.FromMilliseconds(5),
            "failed"
        );
        if (_kind == Kind.Parallel)
            (options.MaxConcurrency, options.MaxInFlight) = (4, MaxInFlight);
        if (_kind == Kind.Batch)
            (options.MaxBatchSize, options.MaxBatchWait) = (10, TimeSpan.Zero);
        options.ConfigureConsumer = consumer =>
        {
            consumer.ValueDeserializer = new JsonSchemaSerde<int>(_registry, Numbers);
            consumer.OnPartitionsAssigned = (assigned, _) =>
            {
                member.Consumer = assigned;
                return default;
            };
            consumer.OnPartitionsRevoked = (_, partitions) =>
            {
                AllowRepeatsOf(partitions.Count);
                return default;
            };
        };
    }

    private void AllowRepeatsOf(int partitions) =>
        Interlocked.Add(ref _repeatsMax, _kind == Kind.Parallel ? partitions * MaxInFlight : 0);

    private async Task Handle(Member member, IReadOnlyList<KafkaRecord<string, int>> records)
    {
        await Task.Delay(_plan[records[0].Value].WorkMs);
        var failing = records.Where(record =>
            _plan[record.Value].Behavior == Behavior.AlwaysFails || IsFirstAttemptWith(record, Behavior.FailsOnce)
        );
        if (failing.ToList() is [var failed, ..])
            throw new IOException($"{failed} fails.");
        var rewoundPartitions = new HashSet<int>();
        foreach (var record in records.Where(record => !rewoundPartitions.Contains(record.Partition)))
        {
            if (member.Consumer is { } consumer && IsFirstAttemptWith(record, Behavior.SeeksOnce))
            {
                consumer.Seek(record.TopicPartition, record.Offset);
                rewoundPartitions.Add(record.Partition);
                AllowRepeatsOf(partitions: 1);
            }
            else
            {
                _handled.Enqueue(record.Value);
            }
        }
    }

    private bool IsFirstAttemptWith(KafkaRecord<string, int> record, Behavior behavior) =>
        _plan[record.Value].Behavior == behavior && _tried.TryAdd(record.Value, true);

    private sealed record PlannedRecord(int Key, Behavior Behavior, int WorkMs)
    {
        public int Partition => Key % Partitions;
    }

    private sealed class Member
    {
        public IHost Host { get; set; } = null!;

        /// <summary>Null in a queue worker, which can neither seek nor pause.</summary>
        public IKafkaConsumer<string, int>? Consumer { get; set; }
    }
}
