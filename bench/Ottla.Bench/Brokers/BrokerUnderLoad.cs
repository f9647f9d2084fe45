using System.Diagnostics;
using System.Globalization;
using System.Net;
using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Platform;

namespace Ottla.Bench.Brokers;

/// <summary>
/// A single Ottla or Apache Kafka node whose process is measured. Benchmarks send raw requests to it, to avoid the
/// overhead of a client.
/// </summary>
internal sealed class BrokerUnderLoad(string address, int processId)
{
    private static readonly NetworkPlatform _platform = new(new OsTransport(), TimeProvider.System, Random.Shared);

    private readonly Process _process = Process.GetProcessById(processId);

    public TimeSpan Cpu
    {
        get
        {
            _process.Refresh();
            return _process.TotalProcessorTime;
        }
    }

    public long RssMib
    {
        get
        {
            _process.Refresh();
            return _process.WorkingSet64 >> 20;
        }
    }

    public void Kill() => _process.Kill();

    public TimeSpan Age => DateTime.Now - _process.StartTime;

    /// <summary>Returns null if the connection fails, for example because the node is not listening yet.</summary>
    public async Task<Connection?> TryConnect()
    {
        var at = IPEndPoint.Parse(address);
        var options = new LinkOptions
        {
            ClientId = "bench",
            RequestTimeoutMs = 120_000,
            ContinuesInline = true,
        };
        return (
            await Connection.Open(
                new NodeAddress(at.Address.ToString(), at.Port),
                options,
                _platform,
                CancellationToken.None
            )
        ).Connection;
    }

    public async Task<Connection> Connect() =>
        await TryConnect() ?? throw new IOException($"nobody answers at {address}");

    public LockstepClients ConnectLockstepClients(int count) => new(IPEndPoint.Parse(address), count);

    public static void Print(FormattableString text) => Console.WriteLine(text.ToString(CultureInfo.InvariantCulture));
}

/// <summary>
/// Request helpers. They use API versions that both Ottla and Kafka support and that identify topics by name.
/// </summary>
internal static class Requests
{
    public static readonly Api<CreateTopicsRequest, CreateTopicsResponse> CreateTopics = new();
    public static readonly Api<ProduceRequest, ProduceResponse> Produce = new(12);
    public static readonly Api<FetchRequest, FetchResponse> Fetch = new(12);
    public static readonly Api<ListOffsetsRequest, ListOffsetsResponse> ListOffsets = new();
    public static readonly Api<InitProducerIdRequest, InitProducerIdResponse> InitProducerId = new(5);
    public static readonly Api<TxnOffsetCommitRequest, TxnOffsetCommitResponse> TxnOffsetCommit = new(5);
    public static readonly Api<EndTxnRequest, EndTxnResponse> EndTxn = new(5);
    public static readonly Api<FindCoordinatorRequest, FindCoordinatorResponse> FindCoordinator = new();
    public static readonly Api<JoinGroupRequest, JoinGroupResponse> JoinGroup = new();
    public static readonly Api<SyncGroupRequest, SyncGroupResponse> SyncGroup = new();
    public static readonly Api<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse> Heartbeat = new();
    public static readonly Api<OffsetCommitRequest, OffsetCommitResponse> OffsetCommit = new(9);
    public static readonly Api<OffsetFetchRequest, OffsetFetchResponse> OffsetFetch = new(9);
    public static readonly Api<MetadataRequest, MetadataResponse> Metadata = new();
    public static readonly Api<DescribeQuorumRequest, DescribeQuorumResponse> DescribeQuorum = new();
    public static readonly Api<DescribeLogDirsRequest, DescribeLogDirsResponse> DescribeLogDirs = new();
    public static readonly Api<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse> AlterConfigs = new();

    /// <summary>Sends a request and returns its response. Later responses may overwrite the records in it.</summary>
    public static async Task<TResponse> Call<TRequest, TResponse>(
        this Connection connection,
        Api<TRequest, TResponse> api,
        TRequest request
    )
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        using var response = await connection.Send(api, request);
        return response.HasMessage ? response.Message : throw new IOException($"{api.Key}: {response.Error}");
    }

    /// <summary>Repeats the request while it fails with a retriable error.</summary>
    public static async Task<TResponse> Retry<TResponse>(Func<Task<TResponse>> send, Func<TResponse, ErrorCode> error)
    {
        while (true)
        {
            var response = await send();
            var code = error(response);
            if (code == ErrorCode.None)
                return response;
            if (!code.IsRetriable())
                throw new InvalidOperationException($"{typeof(TResponse).Name}: {code}");
            await Task.Delay(1);
        }
    }

    public static async Task CreateTopic(
        this Connection connection,
        string name,
        int partitions = 1,
        params (string Name, string Value)[] configs
    )
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = 1,
        };
        foreach (var (config, value) in configs)
            topic.Configs.Add(new() { Name = config, Value = value });
        await Retry(
            () => connection.Call(CreateTopics, new CreateTopicsRequest { Topics = [topic], TimeoutMs = 30_000 }),
            response => response.Topics[0].ErrorCode
        );
        for (var partition = 0; partition < partitions; partition++)
            await connection.EndOffset(name, partition);
    }

    /// <summary>Returns the partition's end offset, retrying until it has a leader.</summary>
    public static async Task<long> EndOffset(
        this Connection connection,
        string topic,
        int partition = 0,
        bool readCommitted = false
    )
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = (sbyte)(readCommitted ? 1 : 0),
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            CurrentLeaderEpoch = -1,
                            Timestamp = -1,
                        },
                    ],
                },
            ],
        };
        return (
            await Retry(() => connection.Call(ListOffsets, request), found => found.Topics[0].Partitions[0].ErrorCode)
        )
            .Topics[0]
            .Partitions[0]
            .Offset;
    }

    public static Task WaitForCoordinator(this Connection connection, string key, sbyte keyType) =>
        Retry(
            () =>
                connection.Call(
                    FindCoordinator,
                    new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [key] }
                ),
            found => found.Coordinators[0].ErrorCode
        );

    public static Task Write(
        this Connection connection,
        string topic,
        ReadOnlyMemory<byte> batch,
        string? transactionalId = null,
        int partition = 0
    ) =>
        Retry(
            () =>
                connection.Call(
                    Produce,
                    new ProduceRequest
                    {
                        TransactionalId = transactionalId,
                        Acks = -1,
                        TimeoutMs = 60_000,
                        TopicData =
                        [
                            new()
                            {
                                Name = topic,
                                PartitionData = [new() { Index = partition, Records = new Records(batch) }],
                            },
                        ],
                    }
                ),
            response => response.Responses[0].PartitionResponses[0].ErrorCode
        );

    public static FetchRequest FetchOf(string topic, long offset, bool readCommitted, int waitMs = 0) =>
        new()
        {
            ReplicaId = -1,
            MaxWaitMs = waitMs,
            MinBytes = 1,
            MaxBytes = 50 << 20,
            IsolationLevel = (sbyte)(readCommitted ? 1 : 0),
            SessionEpoch = -1,
            Topics =
            [
                new()
                {
                    Topic = topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = 0,
                            CurrentLeaderEpoch = -1,
                            FetchOffset = offset,
                            PartitionMaxBytes = 1 << 20,
                        },
                    ],
                },
            ],
        };
}

/// <summary>Builds a producer's batches. They are transactional unless the producer ID is negative.</summary>
internal sealed class BatchFactory(long producer, short epoch)
{
    private static readonly byte[] _noise = Noise();

    private int _sequence;

    public long Producer { get; set; } = producer;

    public short Epoch { get; set; } = epoch;

    /// <summary>Builds the next batch. <paramref name="key"/> maps a record's index in the batch to its key.</summary>
    public ReadOnlyMemory<byte> Batch(int records, int bytes, Func<int, byte[]?>? key = null)
    {
        var isTransactional = Producer >= 0;
        using var builder = new BatchBuilder(
            new BatchOptions
            {
                ProducerId = new(Producer),
                ProducerEpoch = Epoch,
                BaseSequence = isTransactional ? _sequence : -1,
                IsTransactional = isTransactional,
            }
        );
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        for (var i = 0; i < records; i++)
        {
            var name = key?.Invoke(i);
            builder.Append(
                now,
                name is null ? NullableBytes.Null : name,
                _noise.AsSpan(Random.Shared.Next(_noise.Length - bytes), bytes)
            );
        }

        _sequence += records;
        return builder.Build().ToArray();
    }

    /// <summary>Switches to a new producer epoch and restarts the sequence at 0.</summary>
    public void StartEpoch(long producer, short epoch) => (Producer, Epoch, _sequence) = (producer, epoch, 0);

    private static byte[] Noise()
    {
        var bytes = new byte[1 << 20];
        new Random(1).NextBytes(bytes);
        return bytes;
    }
}
