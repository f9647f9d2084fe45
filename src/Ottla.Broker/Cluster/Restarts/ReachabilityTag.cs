using System.Buffers.Binary;
using Ottla.Broker.Cluster.Health;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Cluster.Restarts;

/// <summary>
/// An Ottla-specific tagged field of ApiVersions. The request names a node, and the response reports whether the
/// receiver could connect to that node. Apache Kafka and older releases ignore the field.
/// </summary>
internal static class ReachabilityTag
{
    private const int Tag = 10_001;
    private const byte Version = 0;

    public static UnknownTag Request(BrokerId node)
    {
        var bytes = new byte[sizeof(byte) + sizeof(int)];
        bytes[0] = Version;
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), node.Value);
        return new(Tag, bytes);
    }

    public static BrokerId? ReadRequest(IReadOnlyList<UnknownTag>? tags) =>
        HealthTags.Find(tags, Tag, Version) is { Length: sizeof(int) } bytes
            ? new BrokerId(BinaryPrimitives.ReadInt32BigEndian(bytes.Span))
            : null;

    public static UnknownTag Response(bool isReached) => new(Tag, new[] { Version, Convert.ToByte(isReached) });

    /// <summary>Whether a response has the field, and its one byte is 0 (false): the node was not reached.</summary>
    public static bool ReportsFailure(IReadOnlyList<UnknownTag>? tags) =>
        HealthTags.Find(tags, Tag, Version) is { Span: [0] };
}
