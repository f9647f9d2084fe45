namespace Ottla.Protocol.Extensions;

/// <summary>What a node can lack memory for. The values are part of the wire format of BrokerStatus.</summary>
public enum MemoryUse
{
    LargeRequests,
    ReplicatedBatches,
    TimeLookups,
    Recompression,
    UnreadResponses,
    Connections,
    MirroredBatches,
    DeadLetters,
    WaitingFetches,
    BuiltResponses,
}

public static class MemoryUses
{
    /// <summary>A plural noun for messages.</summary>
    public static string Describe(this MemoryUse use) =>
        use switch
        {
            MemoryUse.LargeRequests => "large requests",
            MemoryUse.ReplicatedBatches => "large replicated batches",
            MemoryUse.TimeLookups => "lookups by timestamp",
            MemoryUse.Recompression => "batches that are validated or recompressed",
            MemoryUse.UnreadResponses => "responses that clients have not read",
            MemoryUse.Connections => "connections",
            MemoryUse.MirroredBatches => "large mirrored batches",
            MemoryUse.DeadLetters => "batches from which dead letters are made",
            MemoryUse.WaitingFetches => "fetches that wait for records",
            MemoryUse.BuiltResponses => "large responses with configs or remote records",
            _ => "other buffers",
        };
}
