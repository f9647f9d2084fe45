namespace Ottla.Runtime.Capacity;

/// <summary>
/// A kind of in-memory state that clients can make a node create, such as groups or producer IDs. To avoid running out
/// of memory, the node limits each kind to a share of its heap, using an estimated size per item.
/// </summary>
/// <remarks>The shares add up to about half of the heap. The rest is for buffers, snapshots and garbage.</remarks>
internal sealed class StateKind
{
    private readonly int _heapPercent;

    private StateKind(string name, string noun, int itemBytes, int heapPercent) =>
        (Name, Noun, TypicalItemBytes, _heapPercent) = (name, noun, itemBytes, heapPercent);

    public static StateKind Partitions { get; } = new("partitions", "partitions", itemBytes: 6144, heapPercent: 20);

    public static StateKind Groups { get; } = new("groups", "groups", itemBytes: 2048, heapPercent: 6);

    public static StateKind Members { get; } = new("members", "group members", itemBytes: 2048, heapPercent: 4);

    public static StateKind Offsets { get; } = new("offsets", "committed offsets", itemBytes: 160, heapPercent: 6);

    public static StateKind SharePartitions { get; } =
        new("share.partitions", "share partitions", itemBytes: 2048, heapPercent: 2);

    public static StateKind TransactionalIds { get; } =
        new("transactional.ids", "transactional IDs", itemBytes: 512, heapPercent: 2);

    public static StateKind ProducerIds { get; } = new("producer.ids", "producer IDs", itemBytes: 240, heapPercent: 6);

    public static StateKind Acls { get; } = new("acls", "ACLs", itemBytes: 1024, heapPercent: 3);

    public static StateKind Configs { get; } =
        new("configs", "dynamic configs and quotas", itemBytes: 768, heapPercent: 1);

    public static StateKind Credentials { get; } =
        new("credentials", "SCRAM credentials and tokens", itemBytes: 768, heapPercent: 1);

    public static StateKind Schemas { get; } = new("schemas", "schema versions", itemBytes: 1536, heapPercent: 4);

    public static IReadOnlyList<StateKind> All { get; } =
    [
        Partitions,
        Groups,
        Members,
        Offsets,
        SharePartitions,
        TransactionalIds,
        ProducerIds,
        Acls,
        Configs,
        Credentials,
        Schemas,
    ];

    /// <summary>The name in configs and metric labels.</summary>
    public string Name { get; }

    /// <summary>The plural noun in messages.</summary>
    public string Noun { get; }

    /// <summary>
    /// The estimated size of a typical item. A quarter of it is for names and other data of variable length.
    /// </summary>
    public int TypicalItemBytes { get; }

    public string ConfigName => $"ottla.limits.{Name}.max";

    /// <summary>
    /// The estimated size of one item. An item with much variable data counts as several typical ones.
    /// </summary>
    public long SizeOf(long variableBytes) => TypicalItemBytes + Math.Max(0, variableBytes - TypicalItemBytes / 4);

    /// <summary>The number of items that fit into this kind's share of a heap.</summary>
    public int DefaultMaxItems(long heapBytes) =>
        (int)Math.Clamp(heapBytes / 100 * _heapPercent / TypicalItemBytes, 1, int.MaxValue);

    /// <summary>The heap whose default limit is this number of items.</summary>
    public double HeapBytesFor(double items) => items * TypicalItemBytes * 100 / _heapPercent;
}
