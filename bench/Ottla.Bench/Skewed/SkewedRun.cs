using System.Buffers.Binary;
using System.Diagnostics;

namespace Ottla.Bench.Skewed;

/// <param name="QuietP99Ms">From the time at which a record was due to be sent until the consumer has it.</param>
internal sealed record SkewedResult(double RecordsPerSecond, double QuietP99Ms);

/// <summary>One library's producer and consumer. Both are idempotent with acks=all, and buffer up to 32 MiB.</summary>
internal interface ISkewedClients
{
    /// <summary>Runs a load with a function that queues a value for a partition, and then flushes.</summary>
    Task Produce(string topic, Func<Func<int, byte[], ValueTask>, Task> load);

    /// <summary>Reads all partitions from their beginning until the handler returns false.</summary>
    Task Consume(string topic, Func<int, byte[], bool> handle);
}

/// <summary>Sends records of 1 KiB for a few seconds, and waits until the consumer has all of them.</summary>
internal sealed class SkewedRun(int? rate)
{
    public const int Partitions = 100;

    private const int RecordBytes = 1024;
    private const int QuietOneOf = 10;

    private static readonly TimeSpan _duration = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<double> _quietLatenciesMs = [];
    private readonly HashSet<int> _endedPartitions = [];
    private int _connectedPartitions;
    private long _sent;
    private long _received;
    private long _startedAt;
    private long _lastReceivedAt;

    /// <summary>A value begins with the time at which it was due, or with one of these marks.</summary>
    private enum Mark : long
    {
        First = -1,
        Last = -2,
    }

    public async Task<SkewedResult> Measure(ISkewedClients clients, string topic)
    {
        await Task.WhenAll(clients.Consume(topic, Receive), clients.Produce(topic, Send));
        if (_received != _sent)
            throw new InvalidDataException($"{_sent} records were sent, but {_received} have arrived");
        _quietLatenciesMs.Sort();
        return new SkewedResult(
            _received / Stopwatch.GetElapsedTime(_startedAt, _lastReceivedAt).TotalSeconds,
            _quietLatenciesMs[_quietLatenciesMs.Count * 99 / 100]
        );
    }

    private static byte[] Value(long header)
    {
        var value = new byte[RecordBytes];
        BinaryPrimitives.WriteInt64LittleEndian(value, header);
        return value;
    }

    private async Task Send(Func<int, byte[], ValueTask> enqueue)
    {
        await MarkAll(Mark.First);
        await _connected.Task;
        var random = new Random(1);
        _startedAt = Stopwatch.GetTimestamp();
        for (; Stopwatch.GetElapsedTime(_startedAt) < _duration; _sent++)
        {
            var dueAt = rate is { } perSecond
                ? _startedAt + (_sent * Stopwatch.Frequency / perSecond)
                : Stopwatch.GetTimestamp();
            while (Stopwatch.GetTimestamp() < dueAt)
                await Task.Delay(1);
            var partition = random.Next(QuietOneOf) == 0 ? random.Next(1, Partitions) : 0;
            await enqueue(partition, Value(dueAt));
        }

        await MarkAll(Mark.Last);

        async Task MarkAll(Mark mark)
        {
            for (var partition = 0; partition < Partitions; partition++)
                await enqueue(partition, Value((long)mark));
        }
    }

    private bool Receive(int partition, byte[] value)
    {
        var header = BinaryPrimitives.ReadInt64LittleEndian(value);
        switch ((Mark)header)
        {
            case Mark.First:
                if (++_connectedPartitions == Partitions)
                    _connected.SetResult();
                break;
            case Mark.Last:
                _endedPartitions.Add(partition);
                break;
            default:
                _received++;
                _lastReceivedAt = Stopwatch.GetTimestamp();
                if (partition != 0)
                    _quietLatenciesMs.Add(Stopwatch.GetElapsedTime(header, _lastReceivedAt).TotalMilliseconds);
                break;
        }

        return _endedPartitions.Count < Partitions;
    }
}
