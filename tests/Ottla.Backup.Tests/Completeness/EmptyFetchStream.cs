using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Files;
using Ottla.Runtime.Network;
using Ottla.Testing;

namespace Ottla.Backup.Tests.Completeness;

/// <summary>
/// A broker's end of a client connection, which removes one topic's records from the Fetch responses. As with a busy
/// disk, such a partition has no error and no tagged fields, and its high watermark is correct.
/// </summary>
/// <param name="isActive">While it returns false, responses pass unchanged.</param>
internal sealed class EmptyFetchStream(IByteStream inner, Uuid topicId, Func<bool> isActive) : ForwardingStream(inner)
{
    /// <summary>Imitates the slow read, so that a client which retries at once does not occupy a processor.</summary>
    private static readonly TimeSpan _readDelay = TimeSpan.FromMilliseconds(10);

    private readonly ConcurrentDictionary<int, short> _fetchVersionByCorrelationId = [];
    private readonly List<byte> _received = [];
    private readonly List<byte> _unsent = [];

    /// <summary>Restarts the broker with this stream around its client connections.</summary>
    public static async Task Install(AdministeredCluster cluster, string topic, int brokerId, Func<bool> isActive)
    {
        var topicId = (await cluster.Admin.DescribeTopics([topic]))[0].Id;
        var broker = cluster.Kafka.GetBroker(brokerId);
        var addRequestFaults = broker.Node.DecorateConnection!;
        broker.Node.DecorateConnection = (port, stream) =>
            addRequestFaults(port, port == broker.Port ? new EmptyFetchStream(stream, topicId, isActive) : stream);

        // A node reads its decorator when it starts.
        await broker.RestartAsync();
        await cluster.Kafka.WaitForReplicationAsync();
    }

    public override async ValueTask<int> Receive(Memory<byte> buffer)
    {
        var count = await base.Receive(buffer);
        _received.AddRange(buffer.Span[..count]);
        while (TakeFrame(_received) is { } frame)
        {
            var reader = new MessageReader(frame.AsMemory(sizeof(int)));
            var header = RequestHeader.Read(ref reader);
            if (header.ApiKey == ApiKey.Fetch)
                _fetchVersionByCorrelationId[header.CorrelationId] = header.ApiVersion;
        }

        return count;
    }

    public override async ValueTask Send(ReadOnlyMemory<byte> bytes, bool more = false)
    {
        _unsent.AddRange(bytes.Span);
        while (TakeFrame(_unsent) is { } frame)
        {
            var correlationId = BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(sizeof(int)));
            if (_fetchVersionByCorrelationId.TryRemove(correlationId, out var version) && isActive())
            {
                await Task.Delay(_readDelay);
                frame = WithoutRecords(frame, version);
            }

            await base.Send(frame);
        }
    }

    public override ValueTask SendFile(IStorageFile file, long position, int length)
    {
        var bytes = new byte[length];
        file.ReadFully(position, bytes);
        return Send(bytes);
    }

    /// <summary>Removes the first frame, including its length. Returns null if it is incomplete.</summary>
    private static byte[]? TakeFrame(List<byte> pending)
    {
        var bytes = CollectionsMarshal.AsSpan(pending);
        if (!BinaryPrimitives.TryReadInt32BigEndian(bytes, out var length) || bytes.Length < sizeof(int) + length)
            return null;

        var frame = bytes[..(sizeof(int) + length)].ToArray();
        pending.RemoveRange(0, frame.Length);
        return frame;
    }

    private static FetchResponse.PartitionData WithoutRecords(FetchResponse.PartitionData partition) =>
        new()
        {
            PartitionIndex = partition.PartitionIndex,
            ErrorCode = partition.ErrorCode,
            HighWatermark = partition.HighWatermark,
            LastStableOffset = partition.LastStableOffset,
            LogStartOffset = partition.LogStartOffset,
            Records = new(ReadOnlyMemory<byte>.Empty),
        };

    private byte[] WithoutRecords(byte[] frame, short version)
    {
        var reader = new MessageReader(frame.AsMemory(sizeof(int)));
        var isFlexible = FetchResponse.FlexibleVersions.Contains(version);
        var header = ResponseHeader.Read(ref reader, isFlexible);
        var response = FetchResponse.Read(ref reader, version);
        foreach (var topic in response.Responses.Where(topic => topic.TopicId == topicId))
            topic.Partitions = topic.Partitions.ConvertAll(WithoutRecords);

        using var writer = new MessageWriter();
        writer.WriteInt32(0);
        header.Write(writer, isFlexible);
        response.Write(writer, version);
        writer.PatchInt32(0, writer.Length - sizeof(int));
        return writer.WrittenSpan.ToArray();
    }
}
