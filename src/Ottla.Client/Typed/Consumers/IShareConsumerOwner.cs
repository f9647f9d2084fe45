using Ottla.Client.Consuming;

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

    /// <summary>
    /// Is called for each record that a loop which has ended would release. Returns true if the owner has stored a
    /// copy, so that the record is accepted instead.
    /// </summary>
    Task<bool> TrySave(ConsumedRecord record, CancellationToken cancellation);
}
