namespace Ottla.Client;

/// <summary>Coordinates the share consumers that one hosted queue worker runs. Thread-safe.</summary>
internal interface IShareConsumerOwner
{
    /// <summary>While it is true, the consumer acquires no records.</summary>
    bool IsPaused { get; }

    /// <summary>
    /// Is awaited before a loop that has ended releases its records. A sibling's fetch would otherwise acquire them
    /// only to release them too, which uses up a delivery.
    /// </summary>
    Task WaitUntilNoneFetches(CancellationToken cancellation);
}
