using Ottla.Client;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>
/// Callers that share one producer: a bulk load that keeps its buffer and its requests full, a sender of few and large
/// records, a sender of records that the broker refuses, and several that flush.
/// </summary>
internal sealed class SharedProducerApplication(Simulation simulation, ClientMachine machine)
{
    public const string Bulk = "bulk";
    public const string Quiet = "quiet";

    /// <summary>A compacted topic, which refuses records without a key.</summary>
    public const string Strict = "strict";
    public const int BulkPartitions = 12;

    private const int RequestBytes = 4_000;
    private const int Flushers = 3;

    /// <summary>A flush also waits for a full buffer, which takes about five round trips.</summary>
    private const int FlushMsMax = 2 * ClientMachine.ProgressMsMax;

    /// <summary>Only a fault of Produce excuses a wait.</summary>
    private static readonly ApiKey[] _faultyApis = [ApiKey.Produce, ApiKey.InitProducerId, ApiKey.Metadata];

    /// <summary>Gives each flusher its own execution context, as each web request has.</summary>
    private readonly AsyncLocal<object> _flusher = new();
    private readonly List<string> _quietValues = [];
    private readonly List<Task> _quietSends = [];
    private int _refusedCount;

    /// <summary>How many refused records were sent before the beginning of a flush that has ended.</summary>
    private int _reportedCount;

    public int Acknowledged => _quietSends.Count;

    public async Task Run(Task end)
    {
        await using var client = machine.NewClient();
        var producer = client.CreateProducer<string, string>(options =>
        {
            options.MaxRequestSize = RequestBytes;
            options.BatchSize = RequestBytes / 3;
            options.BufferSize = 30 * RequestBytes;
        });
        foreach (var topic in (string[])[Bulk, Strict, Quiet])
            await producer.SendAsync(topic, "key", "first");
        _quietValues.Add("first");
        await Task.WhenAll([
            machine.Faults.Run(_faultyApis, end),
            LoadInBulk(producer, end),
            Repeat(() => SendQuietly(producer), pauseMsMax: 1_000, end),
            Repeat(() => SendRefused(producer), pauseMsMax: 5_000, end),
            .. Enumerable.Range(0, Flushers).Select(_ => FlushRepeatedly(producer, end)),
        ]);
        await Task.WhenAll(_quietSends);
        var written = await machine.ReadAll(Quiet);
        if (!written.SequenceEqual(_quietValues))
            simulation.ReportViolation(
                $"{Quiet} does not have each of the {_quietValues.Count} sent records once and in order"
            );
    }

    private static async Task LoadInBulk(IKafkaProducer<string, string> producer, Task end)
    {
        var value = new string('x', RequestBytes / 7);
        for (var number = 0; !end.IsCompleted; number++)
            await producer.EnqueueAsync(new(Bulk, null, value) { Partition = number % BulkPartitions });
    }

    private async Task Repeat(Func<Task> action, int pauseMsMax, Task end)
    {
        while (!end.IsCompleted)
        {
            await simulation.Delay(simulation.Random.Next(1, pauseMsMax));
            await action();
        }
    }

    private async Task SendQuietly(IKafkaProducer<string, string> producer)
    {
        var value = $"{_quietValues.Count}".PadRight(simulation.Random.Next(RequestBytes * 9 / 10));
        _quietValues.Add(value);
        var send = producer.SendAsync(Quiet, value);
        _quietSends.Add(send);
        await ExpectProgress(send, ClientMachine.ProgressMsMax, "a record beside a bulk load");
    }

    private async Task SendRefused(IKafkaProducer<string, string> producer)
    {
        _refusedCount++;
        await producer.EnqueueAsync(Strict, null, "refused");

        // Another caller may report the failure meanwhile.
        await simulation.Delay(simulation.Random.Next(ClientMachine.ProgressMsMax));
        await Flush(producer, hasLostOwnRecord: true);
    }

    private async Task FlushRepeatedly(IKafkaProducer<string, string> producer, Task end)
    {
        // With a context and a record of its own, the caller is recognized, and is not told of failures a second time.
        _flusher.Value = new object();
        await producer.EnqueueAsync(Bulk, "key", "flusher");
        await Repeat(() => Flush(producer, hasLostOwnRecord: false), pauseMsMax: 3_000, end);
    }

    private async Task Flush(IKafkaProducer<string, string> producer, bool hasLostOwnRecord)
    {
        var earlierSend = _quietSends.LastOrDefault(Task.CompletedTask);
        var refusedBefore = _refusedCount;
        var mustThrow = hasLostOwnRecord || refusedBefore > _reportedCount;
        var flush = producer.FlushAsync();
        await ExpectProgress(flush, FlushMsMax, "a flush");
        _reportedCount = Math.Max(_reportedCount, refusedBefore);
        if (flush.IsFaulted != mustThrow)
            simulation.ReportViolation(
                mustThrow ? "a flush does not report a lost record" : $"a flush fails: {flush.Exception}"
            );
        await simulation.Delay(0);
        if (!earlierSend.IsCompleted)
            simulation.ReportViolation("a flush has ended before an earlier send");
    }

    /// <summary>Waits for a call, which must end in time after its start or the last fault that concerns it.</summary>
    private async Task ExpectProgress(Task call, int limitMs, string what)
    {
        var startedAt = simulation.Now;
        while (await Task.WhenAny(call, simulation.Delay(ClientMachine.RoundTripMs)) != call)
        {
            var waitedMs =
                (simulation.Now - Math.Max(startedAt, machine.Faults.DisturbedUntil(ApiKey.Produce)))
                / Simulation.TicksPerMs;
            if (waitedMs > limitMs)
                simulation.ReportViolation($"{what} still waits after {waitedMs} ms");
        }
    }
}
