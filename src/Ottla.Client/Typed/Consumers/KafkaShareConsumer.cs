using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Shares;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>Turns the polls of a <see cref="ShareConsumer"/> into a stream of typed records, and acknowledges each explicitly.</summary>
/// <remarks>
/// The loop and a close from another thread take turns at the share consumer. Acknowledgements are sent with the next fetch.
/// While the application works through a poll they are also sent regularly, so that finished records do not lose their acquisition locks.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class KafkaShareConsumer<TKey, TValue>(ClientContext context, RecordDecoder<TKey, TValue> decoder, ShareConsumerOptions options)
    : IKafkaShareConsumer<TKey, TValue>
{
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(1);

    private readonly ShareConsumer _consumer = new(context.Options, options with { ExplicitAcknowledgement = true }, context.NewPlatform());
    private readonly ConsumerLifetime _lifetime = new();
    private readonly SemaphoreSlim _turn = new(1, 1);
    private readonly Queue<ConsumedRecord> _acquired = new();
    private volatile ConsumedRecord? _current;
    private AcknowledgeType? _decision;
    private long _sentAt;

    public IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(IEnumerable<string> topics, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_lifetime.IsClosing, this);
        var records = Read(ConsumerLifetime.ValidTopics(topics), cancellationToken);
        return new ObservedRecords<TKey, TValue>(records, context.Options.ClientId, options.GroupId);
    }

    public void Accept(KafkaRecord<TKey, TValue> record) => Decide(record, AcknowledgeType.Accept);

    public void Release(KafkaRecord<TKey, TValue> record) => Decide(record, AcknowledgeType.Release);

    public void Reject(KafkaRecord<TKey, TValue> record) => Decide(record, AcknowledgeType.Reject);

    public Task CloseAsync(CancellationToken cancellationToken = default) => CloseAsync(context.CloseTimeout, cancellationToken);

    public async Task CloseAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        using var limit = ClientContext.Limit(timeout, cancellationToken);
        if (!await _lifetime.BeginClose().ConfigureAwait(false)) return;
        context.Closed(this);
        await _turn.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            ReleaseUnfinished();
            await _consumer.Close(limit.Token).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    public ValueTask DisposeAsync() => new(CloseAsync());

    private void Decide(KafkaRecord<TKey, TValue> record, AcknowledgeType decision)
    {
        ArgumentNullException.ThrowIfNull(record);
        if (ReferenceEquals(record.Source, _current)) _decision = decision;
        else if (!_lifetime.IsClosing) throw new InvalidOperationException($"{record} is not the current record of the consume loop.");
    }

    private async IAsyncEnumerable<KafkaRecord<TKey, TValue>> Read(string[] topics, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var stop = _lifetime.BeginLoop(cancellationToken);
        try
        {
            _consumer.Subscribe(topics);
            while (await Next(stop.Token).ConfigureAwait(false) is { } record)
            {
                yield return decoder.NeedsPreparation
                    ? await decoder.PrepareAndDecode(record, cancellationToken).ConfigureAwait(false)
                    : decoder.Decode(record);
                _decision ??= AcknowledgeType.Accept;
            }

            cancellationToken.ThrowIfCancellationRequested();
        }
        finally
        {
            await EndLoop().ConfigureAwait(false);
        }
    }

    /// <summary>Null if the loop is to end.</summary>
    private async ValueTask<ConsumedRecord?> Next(CancellationToken stop)
    {
        await _turn.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            stop.ThrowIfCancellationRequested();
            AcknowledgeCurrent();
            if (_acquired.Count > 0 && TimeProvider.System.GetElapsedTime(_sentAt) >= CommitInterval) await Commit(stop).ConfigureAwait(false);
            while (_acquired.Count == 0)
            {
                foreach (var record in await _consumer.Poll(ConsumerLifetime.PollMs, stop).ConfigureAwait(false)) _acquired.Enqueue(record);
                _sentAt = TimeProvider.System.GetTimestamp();
            }

            return _current = _acquired.Dequeue();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return null;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task EndLoop()
    {
        using var limit = _lifetime.Link(CancellationToken.None);
        limit.CancelAfter(ConsumerLifetime.LoopCommitTimeout);
        await _turn.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            ReleaseUnfinished();
            if (!_lifetime.IsClosing) await Commit(limit.Token).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
            _lifetime.EndLoop();
        }
    }

    private void AcknowledgeCurrent()
    {
        if (_current is { } record) _consumer.Acknowledge(record, _decision ?? AcknowledgeType.Release);
        (_current, _decision) = (null, null);
    }

    private void ReleaseUnfinished()
    {
        AcknowledgeCurrent();
        while (_acquired.TryDequeue(out var record)) _consumer.Acknowledge(record, AcknowledgeType.Release);
    }

    /// <summary>A failure is only logged: the broker delivers the records again.</summary>
    private async Task Commit(CancellationToken limit)
    {
        _sentAt = TimeProvider.System.GetTimestamp();
        try
        {
            foreach (var (partition, error) in await _consumer.Commit(limit).ConfigureAwait(false))
            {
                if (error != ErrorCode.None) ClientLog.CommitFailed(context.Log, options.GroupId, $"{partition}: {error.ProtocolName()}");
            }
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            ClientLog.CommitFailed(context.Log, options.GroupId, failed.Message);
        }
    }
}
