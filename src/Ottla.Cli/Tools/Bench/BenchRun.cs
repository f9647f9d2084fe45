using System.Buffers.Binary;
using System.Collections.Concurrent;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Platform;

namespace Ottla.Cli.Tools.Bench;

/// <summary>Puts a workload on a topic and measures it.</summary>
/// <remarks>
/// With a rate, the loop is open: record N is due at N / rate, and its latency counts from then, however late it is
/// sent. So a stall of the cluster counts for every record that it held up (no coordinated omission). The first bytes
/// of the value hold the due time.
/// With a rate of 0, the loop is closed: each producer keeps a fixed number of records in flight.
/// <para>A run has these steps:</para>
/// <list type="number">
/// <item>The producers connect, and every consumer is assigned all partitions.</item>
/// <item>One thread, the generator, sends through all producers during the warm-up and the measured time.</item>
/// <item>The run waits for the last records. Those that are still missing after a timeout count as failed.</item>
/// </list>
/// </remarks>
internal sealed class BenchRun(
    Workload workload,
    string topic,
    int warmupSeconds,
    int measuredSeconds,
    CliContext context
) : IDisposable
{
    public const int DueTimestampBytes = sizeof(long);

    private const int PollMs = 200;

    /// <summary>How long the last records may take before they count as failed.</summary>
    private static readonly TimeSpan _drainTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _drainPollInterval = TimeSpan.FromMilliseconds(20);

    private readonly TimeProvider _time = context.Time;
    private readonly LatencyRecorder _publishLatency = new();
    private readonly LatencyRecorder _endToEndLatency = new();
    private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(context.Cancelled);

    /// <summary>Without a rate: one entry for each record that a producer may still send.</summary>
    private readonly BlockingCollection<Sender> _freeInFlightSlots = [];

    private readonly byte[] _payload = new byte[workload.RecordBytes];

    /// <summary>The timestamp at which the warm-up ends. Nothing is measured until it is set.</summary>
    private long _measuredFrom = long.MaxValue;
    private long _measuredUntil;

    // Counters of records. The generator and the producers' callbacks update them from different threads.
    private long _sent;
    private long _failedSends;
    private long _acknowledgedWhileMeasuring;

    /// <summary>The first reason why a record was refused.</summary>
    public BrokerException? FirstSendFailure { get; private set; }

    public async Task<BenchResult> Run(
        string label,
        IReadOnlyList<Producer> producers,
        IReadOnlyList<Consumer> consumers
    )
    {
        context.Random.NextBytes(_payload);
        await Connect(producers, consumers);
        var start = _time.GetTimestamp();
        _measuredFrom = TimestampAfter(start, warmupSeconds);
        _measuredUntil = TimestampAfter(start, warmupSeconds + measuredSeconds);
        Sender[] senders = [.. producers.Select((producer, index) => new Sender(this, producer, index))];
        var generator = RunOnDedicatedThread(() => Generate(senders, start));
        Task[] work = [generator, .. consumers.Select(Consume)];
        try
        {
            await ReportEachSecond(start, work);

            await WaitForOutstandingRecords(generator);
        }
        finally
        {
            await _stop.CancelAsync();
            await Task.WhenAll(work).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var unsent = IsClosedLoop ? 0 : ScheduledRecordCount - _sent;
        var recordsPerSecond = (double)_acknowledgedWhileMeasuring / measuredSeconds;
        var failed = unsent + _failedSends + OutstandingCount;
        return new BenchResult(
            label,
            workload.ToString(),
            recordsPerSecond,
            failed,
            _publishLatency.Result(),
            _endToEndLatency.Result()
        );
    }

    public void Dispose()
    {
        _stop.Dispose();
        _freeInFlightSlots.Dispose();
    }

    /// <summary>The acknowledgements and the deliveries to consumers that are still missing.</summary>
    private long OutstandingCount
    {
        get
        {
            var unacknowledged = Volatile.Read(ref _sent) - Volatile.Read(ref _failedSends) - _publishLatency.Count;
            var unconsumed = Math.Max(0, _publishLatency.Count * workload.ConsumerCount - _endToEndLatency.Count);
            return unacknowledged + unconsumed;
        }
    }

    private bool IsClosedLoop => workload.Rate == 0;

    /// <summary>The number of records that a run at a fixed rate should send, including the warm-up.</summary>
    private long ScheduledRecordCount => (long)workload.Rate * (warmupSeconds + measuredSeconds);

    /// <summary>Waits until all records are sent, acknowledged and consumed, or the drain timeout expires.</summary>
    private async Task WaitForOutstandingRecords(Task generator)
    {
        var drainStart = _time.GetTimestamp();
        while (!generator.IsCompleted || OutstandingCount > 0)
        {
            if (_time.GetElapsedTime(drainStart) >= _drainTimeout)
                return;

            await Task.Delay(_drainPollInterval, _time, context.Cancelled);
        }
    }

    private long TimestampAfter(long start, double elapsedSeconds) =>
        start + (long)(elapsedSeconds * _time.TimestampFrequency);

    /// <summary>
    /// Sends one record without a value to each partition, so that the producers have their connections and producer
    /// IDs before the run starts. Then assigns all partitions to every consumer.
    /// </summary>
    private async Task Connect(IReadOnlyList<Producer> producers, IReadOnlyList<Consumer> consumers)
    {
        var partitions = Enumerable.Range(0, workload.Partitions).ToList();
        foreach (var producer in producers)
            await Task.WhenAll(
                partitions.Select(index =>
                    producer.Send(new ProducerRecord(topic) { Partition = index }, context.Cancelled)
                )
            );
        foreach (var consumer in consumers)
            consumer.Assign(
                partitions.ToDictionary(index => new TopicPartition(topic, index), StartAt? (_) => StartAt.Earliest)
            );
    }

    /// <summary>Keeps the generator off the thread pool, because it sleeps and blocks between records.</summary>
    private static Task RunOnDedicatedThread(Action work)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        new EventLoop("generator", done.SetException, PoolScheduler.Shared.ForBlocking("bench", 1)).Post(() =>
        {
            work();
            done.SetResult();
        });
        return done.Task;
    }

    private void Generate(Sender[] senders, long start)
    {
        if (IsClosedLoop)
            GenerateClosedLoop(senders);
        else
            GenerateAtFixedRate(senders, start);
    }

    private void GenerateClosedLoop(Sender[] senders)
    {
        for (var slot = 0; slot < senders.Length * workload.InFlightPerProducer; slot++)
            _freeInFlightSlots.Add(senders[slot % senders.Length]);
        while (true)
        {
            var sender = _freeInFlightSlots.Take(_stop.Token);
            var now = _time.GetTimestamp();
            if (now >= _measuredUntil)
                return;
            sender.Send(now);
        }
    }

    private void GenerateAtFixedRate(Sender[] senders, long start)
    {
        var count = ScheduledRecordCount;
        for (long record = 0; record < count; record++)
        {
            var due = TimestampAfter(start, (double)record / workload.Rate);
            for (var now = _time.GetTimestamp(); now < due; now = _time.GetTimestamp())
                PreciseSleep.For(_time.GetElapsedTime(now, due));
            senders[record % senders.Length].Send(due);
        }
    }

    private async Task Consume(Consumer consumer)
    {
        while (true)
        {
            foreach (var record in await consumer.Poll(PollMs, _stop.Token).ConfigureAwait(false))
            {
                // The records that Connect sent have no value, and are not measured.
                if (record.Value is { Length: >= DueTimestampBytes } value)
                    RecordLatency(_endToEndLatency, value.Span);
            }
        }
    }

    /// <summary>Records the time since the record was due, and returns the current timestamp.</summary>
    private long RecordLatency(LatencyRecorder recorder, ReadOnlySpan<byte> value)
    {
        var (due, now) = (BinaryPrimitives.ReadInt64BigEndian(value), _time.GetTimestamp());
        recorder.Record(_time.GetElapsedTime(due, now), isMeasured: due >= _measuredFrom);
        return now;
    }

    /// <summary>
    /// Once per second, closes that second's latency statistics and prints the progress. Throws if a producer or a
    /// consumer has failed.
    /// </summary>
    private async Task ReportEachSecond(long start, Task[] work)
    {
        for (var second = 1; second <= warmupSeconds + measuredSeconds; second++)
        {
            var untilEndOfSecond = _time.GetElapsedTime(_time.GetTimestamp(), TimestampAfter(start, second));
            await Task.Delay(TimeSpan.FromTicks(Math.Max(0, untilEndOfSecond.Ticks)), _time, context.Cancelled);
            if (Array.Find(work, static task => task.IsFaulted) is { } failed)
                await failed;
            var isMeasured = second > warmupSeconds;
            var (published, consumed) = (_publishLatency.EndSecond(isMeasured), _endToEndLatency.EndSecond(isMeasured));
            var phase = isMeasured
                ? $"{second - warmupSeconds} of {measuredSeconds} s"
                : $"warm-up, {second} of {warmupSeconds} s";
            var line = FormattableString.Invariant(
                $"ottla: {phase}: {published.Records:N0} records/s, p99 {published.P99:F2} ms, end to end {consumed.P99:F2} ms"
            );
            PrintProgress(line, second);
        }
    }

    /// <summary>
    /// A terminal shows one line, which is overwritten and finally erased. A log file gets every tenth line.
    /// </summary>
    private void PrintProgress(string line, int second)
    {
        var isLastSecond = second == warmupSeconds + measuredSeconds;
        if (context.IsErrorTerminal)
            context.ReplaceStatusLine(isLastSecond ? "" : line);
        else if (second % 10 == 0)
            context.Error.WriteLine(line);
    }

    /// <summary>
    /// Sends the records of one producer and receives their results. If the workload allows only one record in flight,
    /// it chooses the partitions round-robin. Otherwise the client's partitioner chooses, so that batches fill up.
    /// </summary>
    private sealed class Sender(BenchRun run, Producer producer, int index) : IDeliveryObserver
    {
        private int _partition = index;

        /// <summary>Blocks while the producer's buffer is full.</summary>
        public void Send(long due)
        {
            // Each record needs its own copy, because it carries its due time.
            var value = run._payload.AsSpan().ToArray();
            BinaryPrimitives.WriteInt64BigEndian(value, due);
            _partition = (_partition + 1) % run.Workload.Partitions;
            var record = new ProducerRecord(run.Topic)
            {
                Value = value,
                Partition = run.Workload.InFlightPerProducer == 1 ? _partition : null,
            };
            var enqueued = producer.Enqueue(record, this, run._stop.Token);
            if (!enqueued.IsCompletedSuccessfully)
                enqueued.AsTask().GetAwaiter().GetResult();
            Interlocked.Increment(ref run._sent);
        }

        public void Delivered(ProducerRecord record, in Delivery delivery)
        {
            var now = run.RecordLatency(run._publishLatency, record.Value!.Value.Span);
            if (now >= run._measuredFrom && now < run._measuredUntil)
                Interlocked.Increment(ref run._acknowledgedWhileMeasuring);
            ReleaseInFlightSlot();
        }

        public void Failed(ProducerRecord record, BrokerException why)
        {
            run.FirstSendFailure ??= why;
            Interlocked.Increment(ref run._failedSends);
            ReleaseInFlightSlot();
        }

        private void ReleaseInFlightSlot()
        {
            if (run.IsClosedLoop)
                run._freeInFlightSlots.Add(this);
        }
    }

    // These two exist for Sender, because a nested class cannot read the primary constructor's parameters.
    private Workload Workload => workload;

    private string Topic => topic;
}
