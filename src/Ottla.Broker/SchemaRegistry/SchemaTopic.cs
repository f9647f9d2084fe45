using Ottla.Broker.Cluster;
using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Registry.Store;

namespace Ottla.Broker.SchemaRegistry;

/// <summary>
/// Gives the registry access to `_schemas-0`: directly on its leader, and through requests to the leader on other
/// brokers. Any thread.
/// </summary>
/// <remarks>
/// Messages to the leader go in an Envelope request over the inter-broker listener. So they use that listener's TLS and
/// SASL and need ClusterAction, and the leader needs no registry listener of its own. A confirmation checks that this
/// broker's view is current: that the leader still leads, or that the topic really does not exist.
/// </remarks>
/// <param name="cluster">The metadata, to find the leader.</param>
/// <param name="partitions">The hosted partitions.</param>
/// <param name="links">For reads, writes and confirmations, so that none waits behind another kind.</param>
/// <param name="create">Asks the controller for the topic.</param>
/// <param name="otherRegistry">Detects an external schema registry that writes to the same topic.</param>
/// <param name="time">For timeouts.</param>
internal sealed class SchemaTopic(
    PublishedMetadata cluster,
    Partitions partitions,
    (BrokerLinks Reads, BrokerLinks Writes, BrokerLinks Confirmations) links,
    Func<Task<CreateTopicsResponse.CreatableTopicResult>> create,
    OtherRegistryDetector otherRegistry,
    TimeProvider time
) : ISchemaTopic
{
    private const string Name = ISchemaTopic.Name;
    private const int ReadBytesMax = 1 << 20;

    /// <summary>A hung leader is replaced within this time, and the request is then sent to the new one.</summary>
    private const int TimeoutMs = 10_000;

    /// <summary>Whether the topic exists, and whether this broker leads its partition.</summary>
    public TopicPlace Place
    {
        get
        {
            if (LocalPartition is { IsLeader: true })
                return TopicPlace.LedHere;

            // A new partition replicates before its metadata is published, so a local replica also proves that the
            // topic exists, and may already hold an acknowledged schema.
            var isMissing = LocalPartition is null && PartitionMetadata is null;
            return isMissing ? TopicPlace.Missing : TopicPlace.LedElsewhere;
        }
    }

    public int BatchBytesMax => LedPartitionOrThrow.Topic.Policy.Rules.MessageBytesMax;

    private Partition? LocalPartition => partitions.Find(Name)?.Find(0);

    /// <summary>
    /// Returns the partition if this broker leads it. Otherwise throws NOT_LEADER_OR_FOLLOWER as a
    /// <see cref="StoreException"/>.
    /// </summary>
    private Partition LedPartitionOrThrow =>
        LocalPartition is { IsLeader: true } partition ? partition : throw StoreError(ErrorCode.NotLeaderOrFollower);

    private PartitionRegistration? PartitionMetadata => cluster.Image.Topics.Find(Name)?.Partition(0);

    public async Task Create(CancellationToken cancellation)
    {
        var result = await create().WaitAsync(cancellation).ConfigureAwait(false);
        if (result.ErrorCode is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
            throw new StoreException(
                $"the topic {Name} cannot be created ({result.ErrorCode.ProtocolName()}): {result.ErrorMessage?.TrimEnd('.')}"
            );
    }

    /// <summary>
    /// Reads committed batches on the leader. The chunk also has the next offset to read, and the high watermark.
    /// </summary>
    public TopicChunk Read(long from)
    {
        var partition = LedPartitionOrThrow;
        if (partition.Log is not { } log)
            throw StoreError(ErrorCode.KafkaStorageError);

        // A new leader's high watermark can be below what the former one has acknowledged.
        if (partition.Leader.KnownHighWatermark is not { } highWatermark)
            throw StoreError(ErrorCode.OffsetNotAvailable);
        var start = Math.Max(from, log.LogStartOffset.Value);
        var committedEnd = highWatermark.Value.Value;
        // There is nothing new: return a chunk without records.
        if (start >= committedEnd)
            return new TopicChunk(
                partition.Topic.Id,
                Batches: default,
                Next: Math.Min(start, log.LogEndOffset.Value),
                committedEnd
            );
        try
        {
            var slice = log.Read(new Offset(start), ReadBytesMax, highWatermark, atLeastOneBatch: true);
            using var range = slice.Records;
            var bytes = new byte[slice.Length];
            if (slice.Error != ErrorCode.None)
                throw StoreError(slice.Error);
            // The offset is below the high watermark, so a read that makes no progress or comes back short has failed.
            if (slice.Outcome is not (ReadOutcome.Records or ReadOutcome.Gap))
                throw StoreError(ErrorCode.OffsetNotAvailable);
            var bytesRead = range?.ReadInto(bytes) ?? 0;
            if (bytesRead != bytes.Length)
                throw StoreError(ErrorCode.OffsetNotAvailable);
            return new TopicChunk(partition.Topic.Id, bytes, slice.NextOffset.Value, committedEnd);
        }
        catch (IOException fault)
        {
            throw StoreError(partition.ReportStorageFailure(log, fault, "reading"));
        }
    }

    /// <summary>Throws unless the followers confirm that this broker is still the partition's leader.</summary>
    public async Task ConfirmLeadership(CancellationToken cancellation)
    {
        try
        {
            var error = await LedPartitionOrThrow
                .Leader.LeadershipChecks.Confirm(LeaderEpoch.None)
                .WaitAsync(TimeSpan.FromMilliseconds(TimeoutMs), time, cancellation)
                .ConfigureAwait(false);
            if (error != ErrorCode.None)
                throw StoreError(error);
        }
        catch (TimeoutException)
        {
            throw new StoreException($"the followers of {Name}-0 have not confirmed its leader");
        }
    }

    /// <summary>Throws unless every other active broker also reports that the topic does not exist.</summary>
    /// <remarks>
    /// It uses OffsetForLeaderEpoch to query them, because Kafka's brokers serve that request too, and it needs only
    /// the permission that replication already has.
    /// </remarks>
    public async Task ConfirmMissing(CancellationToken cancellation)
    {
        var request = new OffsetForLeaderEpochRequest
        {
            Topics = [new() { Topic = Name, Partitions = [new() { Partition = 0 }] }],
        };
        var otherBrokers = cluster.Image.Cluster.Brokers.Values.Where(broker =>
            broker.IsActive && broker.Id != cluster.Self
        );
        foreach (var broker in otherBrokers)
        {
            var link = links.Confirmations.GetLink(broker.Id) ?? throw StoreError(ErrorCode.BrokerNotAvailable);
            using var response = await link.Send(NodeApis.OffsetForLeaderEpoch, request, TimeoutMs, cancellation)
                .ConfigureAwait(false);
            var isUnknownThere =
                response.HasMessage
                && response.Message.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.UnknownTopicOrPartition }] }];
            if (!isUnknownThere)
                throw new StoreException(
                    $"this broker does not know the topic {Name}, but broker {broker.Id} may have it"
                );
        }
    }

    /// <summary>
    /// Appends a batch if the log still ends at <paramref name="logEnd"/>, the offset up to which the registry has
    /// read. Waits until the batch is committed.
    /// </summary>
    public async Task Append(Uuid topicId, long logEnd, ReadOnlyMemory<byte> batch, CancellationToken cancellation)
    {
        var partition = LedPartitionOrThrow;
        if (partition.Topic.Id != topicId)
            throw StoreError(ErrorCode.InconsistentTopicId);
        var hasHeader = BatchHeader.TryRead(batch.Span, out var header);
        Invariant.That(hasHeader);
        // The append assigns the offsets in place, so it needs a writable copy.
        var pending = new PendingBatch(batch.ToArray(), header);
        var appended = partition.Append(
            new Span<PendingBatch>(ref pending),
            wantsAllReplicas: true,
            AppendOrigin.Coordinator,
            expectedLogEnd: new Offset(logEnd)
        );
        // This error means that the log does not end at the expected offset. The registry reads only committed records,
        // so the log has further records that are not committed yet.
        if (appended.Error == ErrorCode.OffsetOutOfRange)
            throw new StoreException($"{Name}-0 has records that are not replicated yet");
        // The partition can reject the whole append, and the log can reject the individual batch.
        var appendError = appended.Error == ErrorCode.None ? pending.Error : appended.Error;
        if (appendError != ErrorCode.None)
            throw StoreError(appendError);
        var commitError = await appended.Committed.WaitAsync(cancellation).ConfigureAwait(false);
        if (commitError != ErrorCode.None)
            throw StoreError(commitError, mayHaveWritten: true);
    }

    /// <summary>Returns why the registry must not write to the topic, or null if it may.</summary>
    public async Task<string?> WhyReadOnly(CancellationToken cancellation)
    {
        if (LedPartitionOrThrow.Topic.Policy.HasUnsafeCleanupPolicy)
            return $"Apache Kafka would delete schemas from the topic {Name} by retention. Set cleanup.policy=compact on it.";
        return await otherRegistry.DescribeIfActive(cancellation).ConfigureAwait(false);
    }

    public Task<ReadOnlyMemory<byte>> SendToLeader(byte[] message, bool isWrite, CancellationToken cancellation) =>
        Send(isWrite ? links.Writes : links.Reads, message, isWrite, cancellation);

    public Task<ReadOnlyMemory<byte>> SendConfirmation(byte[] message, CancellationToken cancellation) =>
        Send(links.Confirmations, message, isWrite: false, cancellation);

    private async Task<ReadOnlyMemory<byte>> Send(
        BrokerLinks route,
        byte[] message,
        bool isWrite,
        CancellationToken cancellation
    )
    {
        if (PartitionMetadata is not { HasLeader: true, Leader: var leader } || leader == cluster.Self.Value)
            throw StoreError(ErrorCode.LeaderNotAvailable);
        var link = route.GetLink(new BrokerId(leader)) ?? throw StoreError(ErrorCode.LeaderNotAvailable);
        using var response = await link.Send(
                NodeApis.RegistryEnvelope,
                new EnvelopeRequest { RequestData = message },
                TimeoutMs,
                cancellation
            )
            .ConfigureAwait(false);
        var messagePrefix = $"broker {leader}, the leader of {Name}-0, ";
        if (!response.HasMessage)
        {
            var mayHaveWritten = isWrite && !response.Error.NeverSent;
            throw new StoreException(
                $"{messagePrefix}is unreachable or is not an Ottla node: {response.Error.Text}",
                mayHaveWritten
            );
        }

        return response.Message is { ErrorCode: ErrorCode.None, ResponseData: { } reply }
            ? reply.ToArray()
            : throw new StoreException($"{messagePrefix}responded with {response.Message.ErrorCode.ProtocolName()}");
    }

    private static StoreException StoreError(ErrorCode error, bool mayHaveWritten = false) =>
        new($"{Name}-0 reports {error.ProtocolName()}", mayHaveWritten);
}
