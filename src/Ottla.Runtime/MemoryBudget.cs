namespace Ottla.Runtime;

/// <summary>
/// The share of the heap that each large buffer, cache or table may take, whatever its config allows.
/// </summary>
/// <remarks>
/// Kafka's default sizes assume a heap of 1 GiB, and would make a node in a small container run out of memory. A share
/// keeps one kind from crowding out the others. The shares add up to more than the heap, so the
/// <see cref="Capacity.MemoryLedger"/> bounds their sum. `docs/reference/limits.md` lists them.
/// </remarks>
/// <param name="HeapBytes">The most that the heap can hold.</param>
public readonly record struct MemoryBudget(long HeapBytes)
{
    /// <summary>What an idle node takes outside its heap.</summary>
    private const long ProgramBytes = 36 << 20;

    public static readonly MemoryBudget Unlimited = new(long.MaxValue);

    /// <summary>
    /// The budget of all buffers and state. The rest is for garbage, spare buffers, and the growth of ordinary traffic.
    /// </summary>
    public long SharedBytes => HeapBytes / 3 * 2;

    /// <summary>
    /// Large buffers take turns earlier, because in a small heap the pools' spare buffers can take the whole rest.
    /// </summary>
    public long ConcurrentLoanBytes => HeapBytes / 2;

    /// <summary>Beyond this use, even a connection is refused.</summary>
    public long LastingBytes => HeapBytes / 8 * 7;

    /// <summary>What a kind of buffer may take while the budget is used up, so that its work continues.</summary>
    public long GuaranteedBytes => HeapBytes / 32;

    /// <summary>The key tables of all log cleaner threads. A smaller table means more passes.</summary>
    public long CleanerKeyBytes => HeapBytes / 4;

    /// <summary>The read and write buffers of all log cleaner threads.</summary>
    public int CleanerIoBytes => Share(32);

    /// <summary>The log cleaner's threads. Each can decompress a batch, whose default limit is 64 MiB.</summary>
    public int CleanerThreads => (int)Math.Clamp(HeapBytes / (256 << 20), 1, int.MaxValue);

    /// <summary>One request.</summary>
    public int RequestBytes => Share(4);

    /// <summary>All requests that are being received or processed.</summary>
    public long QueuedRequestBytes => HeapBytes / 8;

    /// <summary>One batch that is decompressed as a whole, for compaction or a lookup by timestamp.</summary>
    public int DecompressedBatchBytes => Share(8);

    /// <summary>
    /// The lookups by timestamp that run at once in a log directory. Each can decompress a batch, whose default limit
    /// is 64 MiB.
    /// </summary>
    public int TimeLookups => (int)Math.Clamp(HeapBytes / (384 << 20), 1, 2 * Environment.ProcessorCount);

    /// <summary>One fetch response that this process receives, as a follower or for the console.</summary>
    public int ReceivedFetchBytes => Share(32);

    /// <summary>
    /// The usual responses of all replica fetchers. Their copies for slow logs may take as much again, and so may the
    /// responses of all mirrors.
    /// </summary>
    public long FetcherBytes => HeapBytes / 16;

    /// <summary>The responses above a replica fetcher's own part. One that is larger still is received alone.</summary>
    public long LargeFetchBytes => HeapBytes / 8;

    /// <summary>One response to a replica fetcher. Its leader may have a larger heap.</summary>
    public long ReplicatedBatchBytes => HeapBytes / 2;

    /// <summary>What all client connections keep. For TLS, most of that lies outside the heap.</summary>
    public long ConnectionBytes => HeapBytes / 3;

    /// <summary>
    /// OpenSSL's part of <see cref="ConnectionBytes"/>. It gets what the program and the codecs leave of the quarter of
    /// a container that is not heap.
    /// </summary>
    public long TlsStateBytes => Math.Max(HeapBytes / 16, (HeapBytes / 3) - ProgramBytes - CodecBytes);

    /// <summary>The large buffers with which TLS connections save system calls.</summary>
    public long TlsBufferBytes => HeapBytes / 32;

    /// <summary>The large responses that wait for their clients to read them.</summary>
    public long UnreadResponseBytes => HeapBytes / 4;

    /// <summary>The responses with many configs, and those with remote records, while they are being built.</summary>
    public long BuiltResponseBytes => HeapBytes / 16;

    /// <summary>The consumers' fetches of many partitions that wait for records.</summary>
    public long WaitingFetchBytes => HeapBytes / 8;

    /// <summary>The working memory of the codecs, which lies mostly outside the heap.</summary>
    public long CodecBytes => HeapBytes / 16;

    /// <summary>The recompressed batches that wait for their append.</summary>
    public long RecompressedBytes => HeapBytes / 32;

    /// <summary>Records that are copied into one fetch response; the rest is sent from its files.</summary>
    public int CopiedRecordBytes => Share(256);

    /// <summary>The copied records of all responses that clients have not read yet.</summary>
    public long AllCopiedRecordBytes => HeapBytes / 32;

    /// <summary>The metrics that clients have pushed.</summary>
    public int ClientMetricBytes => Share(16);

    /// <summary>The fetch sessions. Beyond this, consumers fetch without one.</summary>
    public long FetchSessionBytes => HeapBytes / 16;

    private int Share(int parts) => (int)Math.Min(HeapBytes / parts, int.MaxValue);
}
