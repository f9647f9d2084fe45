using System.Runtime.ExceptionServices;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets;
using Ottla.Runtime.Text;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>
/// Writes the records of a copy or an import, and knows after a failure where each source must continue. A source is a
/// partition or a file, and a position in it is an offset or a line.
/// </summary>
/// <remarks>One task sends. The producer's threads report the results, which a lock guards.</remarks>
internal sealed class RecordSender<TSource>(Producer producer, CliContext context)
    where TSource : notnull
{
    /// <summary>The process ends three seconds after a signal, and must have reported by then.</summary>
    private static readonly TimeSpan _flushTimeoutAfterSignal = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<TSource, long> _firstFailedPositions = [];
    private volatile BrokerException? _firstFailure;
    private long _writtenCount;

    /// <summary>The first position of each source whose record was sent but not confirmed.</summary>
    public IReadOnlyDictionary<TSource, long> FirstFailedPositions => _firstFailedPositions;

    /// <exception cref="BrokerException">This record was not queued, because it or an earlier one failed.</exception>
    public ValueTask Send(ProducerRecord record, TSource source, long position)
    {
        if (_firstFailure is { } failure)
            ExceptionDispatchInfo.Throw(failure);
        return producer.Enqueue(record, new Observer(this, source, position), context.Cancelled);
    }

    /// <summary>Runs the sends, waits for their results, and closes the producer.</summary>
    /// <returns>Null if all records are written. Otherwise a message with the cause and what is done.</returns>
    public async Task<string?> Complete(Func<Task> sendAll)
    {
        Exception? stop = null;
        try
        {
            await sendAll();
        }
        catch (Exception failure)
            when (failure
                    is RecordSetException
                        or RegistryException
                        or BrokerException
                        or ToolException
                        or OperationCanceledException
            )
        {
            stop = failure;
        }

        using var flushTimeout = new CancellationTokenSource(Timeout.InfiniteTimeSpan, context.Time);
        await using (context.Cancelled.Register(() => flushTimeout.CancelAfter(_flushTimeoutAfterSignal)))
            await producer.Close(flushTimeout.Token);

        if ((stop ?? _firstFailure) is not { } cause)
            return null;
        var written = Interlocked.Read(ref _writtenCount);
        var done = $"{Describe(cause)}\nThe destination has confirmed {Amounts.Count(written, "record")}.";
        return _firstFailure is null
            ? done
            : $"{done} Records from the first unconfirmed one on may be written twice if you continue.";
    }

    private static string Describe(Exception cause) =>
        cause switch
        {
            OperationCanceledException => "Interrupted.",
            BrokerException failed when failed.Code.IsDenial() =>
                $"You need the Write permission on the destination ({failed.ErrorName}).",
            BrokerException { IsTooLarge: true } =>
                "A record exceeds the destination's max.message.bytes. Raise that config, or use --compression.",
            BrokerException failed => $"{Failures.Message(failed).TrimEnd('.')} ({failed.ErrorName}).",
            _ => cause.Message,
        };

    private void OnFailed(TSource source, long position, BrokerException failure)
    {
        lock (_lock)
        {
            _firstFailure ??= failure;
            _firstFailedPositions[source] = Math.Min(
                position,
                _firstFailedPositions.GetValueOrDefault(source, position)
            );
        }
    }

    private sealed class Observer(RecordSender<TSource> sender, TSource source, long position) : IDeliveryObserver
    {
        public void Delivered(ProducerRecord record, in Delivery delivery) =>
            Interlocked.Increment(ref sender._writtenCount);

        public void Failed(ProducerRecord record, BrokerException why) => sender.OnFailed(source, position, why);
    }
}
