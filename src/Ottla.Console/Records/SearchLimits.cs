using Ottla.Console.Http;

namespace Ottla.Console.Records;

/// <summary>Bounds the memory of searches and downloads, for all users of a console together.</summary>
internal sealed class SearchLimits
{
    /// <summary>After this long without progress, a scan fails. It allows for the failover of a leader.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(20);

    public ConcurrencyLimit Searches { get; } =
        new(64, "The console is at its limit of 64 concurrent searches. Stop one, or retry in a moment.");

    /// <summary>
    /// The searches that read very large batches. Each such search may hold several records of 100 MB.
    /// </summary>
    public ConcurrencyLimit LargeSearches { get; } =
        new(
            2,
            "The next messages are very large, and only 2 searches can read such messages at a time. Stop one, or retry in a moment."
        );

    /// <summary>Each may hold 100 MB in memory while a slow client reads it.</summary>
    public ConcurrencyLimit Downloads { get; } =
        new(8, "The console is at its limit of 8 concurrent message downloads. Retry in a moment.");

    /// <summary>
    /// Each resend, which copies records to a topic, holds the selected records and one fetch response in memory.
    /// </summary>
    public ConcurrencyLimit Resends { get; } =
        new(4, "The console is at its limit of concurrent resends. Retry in a moment.");
}
