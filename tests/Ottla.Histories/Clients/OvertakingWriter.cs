using System.Diagnostics.CodeAnalysis;
using System.Text;
using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Producing;
using Ottla.Histories.Checkers;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Histories.Clients;

/// <summary>
/// An idempotent producer that limits its requests per connection, as the Java producer does, and not per partition.
/// </summary>
/// <remarks>
/// It refreshes its metadata while it waits, and sends new batches to a new leader although the former one has not
/// responded. Those overtake the retries, which go in order and one at a time. Once a batch has failed, no later one is
/// sent before its retry. It never gives up a batch. Each batch has one record.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Run disposes of the cluster.")]
internal sealed class OvertakingWriter(ITestEnvironment environment, History history, TopicPartition partition)
{
    private const string Name = "overtaker";
    private const int InFlightPerBrokerMax = 5;
    private const int BurstMax = 8;
    private const int PauseMsMax = 1_000;
    private const int RetryBackoffMs = 100;
    private const int MetadataAgeMs = 1_000;

    /// <summary>Like a full buffer, this many batches without an acknowledgement stop the writing.</summary>
    private const int UnacknowledgedMax = 64;

    private readonly List<Batch> _unacknowledged = [];
    private int _nextSequence;
    private int _highestAcknowledged = -1;
    private Cluster _cluster = null!;
    private ProducerIdAndEpoch _identity;

    public bool ShouldStop { get; set; }

    public async Task Run()
    {
        var (options, platform) = environment.Client(Name);
        using var cluster = _cluster = new Cluster(options, platform);
        _identity = await cluster
            .Retry("initProducerId", int.MaxValue, Identify, CancellationToken.None)
            .ConfigureAwait(false);
        var refreshing = RefreshMetadata();
        while (!ShouldStop)
        {
            for (
                var left = environment.Random.Next(BurstMax);
                left >= 0 && _unacknowledged.Count < UnacknowledgedMax;
                left--
            )
                _unacknowledged.Add(new(_nextSequence++));
            SendWhatMayGo();
            await environment.Delay(environment.Random.Next(PauseMsMax)).ConfigureAwait(false);

            // While it waits for a response, its application keeps writing.
            if (_unacknowledged.Count == 0)
                await environment.Pause(0).ConfigureAwait(false);
        }

        await refreshing.ConfigureAwait(false);
    }

    private async Task<ProducerIdAndEpoch> Identify(CancellationToken cancellation)
    {
        await _cluster.Refresh([partition.Topic], autoCreate: false, cancellation).ConfigureAwait(false);
        var connection = await _cluster.ConnectToAny(cancellation).ConfigureAwait(false);
        var request = new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = int.MaxValue };
        var response = await connection.SendRequest(Apis.InitProducerId, request, cancellation).ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        return new(new(response.ProducerId), response.ProducerEpoch);
    }

    /// <summary>Ends when the last batch is acknowledged. A silent broker does not delay the next refresh.</summary>
    private async Task RefreshMetadata()
    {
        while (!ShouldStop || _unacknowledged.Count > 0)
        {
            await environment.Delay(MetadataAgeMs).ConfigureAwait(false);
            if (_unacknowledged.Count > 0)
                _ = RefreshFromAnyBroker();
        }
    }

    private async Task RefreshFromAnyBroker()
    {
        BrokerNode[] brokers = [.. _cluster.Metadata.Brokers.Values.OrderBy(broker => broker.Id)];
        try
        {
            var refresh =
                brokers.Length == 0
                    ? _cluster.Refresh([partition.Topic], autoCreate: false, CancellationToken.None)
                    : _cluster.RefreshFrom(brokers[environment.Random.Next(brokers.Length)], CancellationToken.None);
            await refresh.ConfigureAwait(false);
            SendWhatMayGo();
        }
        catch (BrokerException failed)
        {
            environment.AddToTrace("gets no metadata", Name, failed.Message);
        }
    }

    private void SendWhatMayGo()
    {
        if (_cluster.Metadata.Partition(partition) is not { HasLeader: true, Leader: var leader })
            return;
        while (_unacknowledged.Find(batch => batch.SentTo is null) is { } next)
        {
            if (next.IsBackingOff)
                return;

            // A partition accepts any sequence from a producer that it does not know yet.
            var mustBeOldest = next.IsRetry || _highestAcknowledged < 0;
            if (mustBeOldest && next != _unacknowledged[0])
                return;
            if (_unacknowledged.Count(batch => batch.SentTo == leader) == InFlightPerBrokerMax)
                return;
            next.SentTo = leader;
            _ = Deliver(next, leader);
        }
    }

    private async Task Deliver(Batch batch, int leader)
    {
        var isOvertaken = _highestAcknowledged > batch.Sequence;
        try
        {
            var offset = await Send(batch, leader).ConfigureAwait(false);
            history.Ack(partition.Topic, partition.Partition, offset.Value, batch.Value);
            environment.AddToTrace("is told that there is", Name, batch.Value, offset.Value);
            _highestAcknowledged = Math.Max(_highestAcknowledged, batch.Sequence);
            _unacknowledged.Remove(batch);
        }
        catch (BrokerException failed)
        {
            if (isOvertaken && failed.Code == ErrorCode.OutOfOrderSequenceNumber)
                environment.ReportViolation(
                    $"node {leader} refuses the retry of {batch.Value} as out of order, although a later batch is acknowledged"
                );
            environment.AddToTrace("will retry", Name, $"{batch.Value}: {failed.Message}");
            batch.IsRetry = true;
            batch.SentTo = null;
            batch.IsBackingOff = true;
            await environment.Delay(RetryBackoffMs).ConfigureAwait(false);
            batch.IsBackingOff = false;
        }

        SendWhatMayGo();
    }

    private async Task<Offset> Send(Batch batch, int leader)
    {
        var connection = await _cluster
            .ConnectToNode(leader, ConnectionPurpose.Data, CancellationToken.None)
            .ConfigureAwait(false);
        var record = new ProducerRecord(partition.Topic) { Value = Encoding.UTF8.GetBytes(batch.Value) };
        var records = new ProducerBatch(partition, createdAt: 0)
        {
            Identity = _identity,
            BaseSequence = batch.Sequence,
        };
        records.Add(
            new(
                record,
                _cluster.Platform.Time.GetUtcNow().ToUnixTimeMilliseconds(),
                batch.Value.Length,
                Observer: null!
            )
        );
        var metadata = _cluster.Metadata;
        using var call = EncodedProduceRequest.Encode([records], metadata, new(), _cluster.Options.RequestTimeoutMs);
        var response = await connection
            .SendRequest(Apis.Produce, call.Request, CancellationToken.None)
            .ConfigureAwait(false);
        var result = response.Responses[0].PartitionResponses[0];
        BrokerException.ThrowIf(result.ErrorCode);
        return new(result.BaseOffset);
    }

    private sealed class Batch(int sequence)
    {
        public int Sequence => sequence;

        public string Value { get; } = $"{Name}/{sequence}";

        /// <summary>The broker whose response it waits for; null while it waits to be sent.</summary>
        public int? SentTo { get; set; }

        public bool IsRetry { get; set; }

        public bool IsBackingOff { get; set; }
    }
}
