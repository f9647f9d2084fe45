using System.Diagnostics;
using System.Threading.Tasks.Sources;

namespace Ottla.Client;

/// <summary>
/// Traces and times an application's <c>await foreach</c> over consumed records. An OpenTelemetry <c>process</c> span
/// starts when the loop receives a record, and ends when the loop requests the next one or exits.
/// </summary>
/// <remarks>
/// The span must be <see cref="Activity.Current"/> in the loop's body. An async iterator cannot achieve that, because
/// .NET discards an async method's change of that value when the method returns. So the enumerator acts as its own
/// awaitable, and starts the span in <c>GetResult</c>, which the application's <c>await</c> calls directly. For the
/// same reason, the methods that end the span are not async.
/// </remarks>
internal sealed class TracedRecordStream<TKey, TValue>(
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> records,
    string clientId,
    string? groupId
) : IAsyncEnumerable<KafkaRecord<TKey, TValue>>
{
    /// <summary>
    /// Reads the same records in batches of a given size. The <c>Chunk</c> operator uses it, so that no record is
    /// committed before its batch is processed. Null unless the consumer commits automatically.
    /// </summary>
    public Func<int, IAsyncEnumerable<KafkaRecord<TKey, TValue>[]>>? ReadInBatches { get; init; }

    public IAsyncEnumerator<KafkaRecord<TKey, TValue>> GetAsyncEnumerator(
        CancellationToken cancellationToken = default
    ) => new Enumerator(records.GetAsyncEnumerator(cancellationToken), clientId, groupId);

    private sealed class Enumerator(IAsyncEnumerator<KafkaRecord<TKey, TValue>> inner, string clientId, string? groupId)
        : IAsyncEnumerator<KafkaRecord<TKey, TValue>>,
            IValueTaskSource<bool>
    {
        private Task<bool> _pendingMoveNext = Task.FromResult(false);
        private ProcessTelemetry? _observation;

        public KafkaRecord<TKey, TValue> Current => inner.Current;

        public ValueTask<bool> MoveNextAsync()
        {
            EndRecord();
            if (!KafkaTelemetry.HasProcessListeners)
                return inner.MoveNextAsync();
            _pendingMoveNext = inner.MoveNextAsync().AsTask();
            return new ValueTask<bool>(this, 0);
        }

        public ValueTask DisposeAsync()
        {
            EndRecord();
            return inner.DisposeAsync();
        }

        public ValueTaskSourceStatus GetStatus(short token) =>
            _pendingMoveNext.Status switch
            {
                TaskStatus.RanToCompletion => ValueTaskSourceStatus.Succeeded,
                TaskStatus.Canceled => ValueTaskSourceStatus.Canceled,
                TaskStatus.Faulted => ValueTaskSourceStatus.Faulted,
                _ => ValueTaskSourceStatus.Pending,
            };

        public void OnCompleted(
            Action<object?> continuation,
            object? state,
            short token,
            ValueTaskSourceOnCompletedFlags flags
        )
        {
            var awaiter = _pendingMoveNext
                .ConfigureAwait(flags.HasFlag(ValueTaskSourceOnCompletedFlags.UseSchedulingContext))
                .GetAwaiter();
            awaiter.OnCompleted(() => continuation(state));
        }

        public bool GetResult(short token)
        {
            if (!_pendingMoveNext.GetAwaiter().GetResult())
                return false;
            _observation = ProcessTelemetry.Begin(inner.Current, clientId, groupId);
            return true;
        }

        private void EndRecord()
        {
            _observation?.End();
            _observation = null;
        }
    }
}
