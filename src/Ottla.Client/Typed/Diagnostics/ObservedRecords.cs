using System.Diagnostics;
using System.Threading.Tasks.Sources;

namespace Ottla.Client;

/// <summary>Wraps the body of a consume loop in a `process` span per record, and measures it.</summary>
/// <remarks>
/// An async method cannot change its caller's <see cref="Activity.Current"/>, so an iterator cannot do this.
/// This enumerator starts the span in the awaiter's GetResult, which runs in the caller's context, and ends it in methods that are not async.
/// </remarks>
internal sealed class ObservedRecords<TKey, TValue>(IAsyncEnumerable<KafkaRecord<TKey, TValue>> records, string clientId, string? groupId)
    : IAsyncEnumerable<KafkaRecord<TKey, TValue>>
{
    public IAsyncEnumerator<KafkaRecord<TKey, TValue>> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        new Enumerator(records.GetAsyncEnumerator(cancellationToken), clientId, groupId);

    private sealed class Enumerator(IAsyncEnumerator<KafkaRecord<TKey, TValue>> inner, string clientId, string? groupId)
        : IAsyncEnumerator<KafkaRecord<TKey, TValue>>, IValueTaskSource<bool>
    {
        private Task<bool> _next = Task.FromResult(false);
        private Activity? _span;
        private TagList _tags;
        private long _started;

        public KafkaRecord<TKey, TValue> Current => inner.Current;

        public ValueTask<bool> MoveNextAsync()
        {
            EndRecord();
            if (!KafkaTelemetry.ObservesProcessing) return inner.MoveNextAsync();
            _next = inner.MoveNextAsync().AsTask();
            return new ValueTask<bool>(this, 0);
        }

        public ValueTask DisposeAsync()
        {
            EndRecord();
            return inner.DisposeAsync();
        }

        public ValueTaskSourceStatus GetStatus(short token) => _next.Status switch
        {
            TaskStatus.RanToCompletion => ValueTaskSourceStatus.Succeeded,
            TaskStatus.Canceled => ValueTaskSourceStatus.Canceled,
            TaskStatus.Faulted => ValueTaskSourceStatus.Faulted,
            _ => ValueTaskSourceStatus.Pending,
        };

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
        {
            var awaiter = _next.ConfigureAwait(flags.HasFlag(ValueTaskSourceOnCompletedFlags.UseSchedulingContext)).GetAwaiter();
            awaiter.OnCompleted(() => continuation(state));
        }

        public bool GetResult(short token)
        {
            if (!_next.GetAwaiter().GetResult()) return false;
            BeginRecord(inner.Current);
            return true;
        }

        private void BeginRecord(KafkaRecord<TKey, TValue> record)
        {
            _tags = KafkaTelemetry.Tags("process", record.Topic);
            _tags.Add(KafkaTelemetry.PartitionTag, KafkaTelemetry.PartitionId(record.Partition));
            if (groupId is not null) _tags.Add("messaging.consumer.group.name", groupId);
            if (record.Error is not null) _tags.Add(KafkaTelemetry.ErrorTag, typeof(KafkaDeserializationException).FullName);
            KafkaTelemetry.Consumed.Add(1, _tags);
            var producer = record.Source.Headers.Length == 0 ? default : KafkaTelemetry.Extract(record.Headers);
            _span = KafkaTelemetry.Start($"process {record.Topic}", ActivityKind.Consumer, _tags, clientId, record.IsTombstone, producer);
            _span?.SetTag(KafkaTelemetry.OffsetTag, record.Offset);
            _started = TimeProvider.System.GetTimestamp();
        }

        private void EndRecord()
        {
            if (_started == 0) return;
            KafkaTelemetry.ProcessDuration.Record(TimeProvider.System.GetElapsedTime(_started).TotalSeconds, _tags);
            _span?.Stop();
            (_span, _started) = (null, 0);
        }
    }
}
