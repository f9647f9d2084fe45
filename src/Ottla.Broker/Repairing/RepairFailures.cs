namespace Ottla.Broker.Repairing;

/// <summary>Counts the failed attempts of one repair, to decide whether it is blocked.</summary>
/// <remarks>
/// Progress forgives the failures that kept the work of earlier attempts. Those that discarded it still count, or a
/// copy that takes several attempts and always fails in the last one would never be reported.
/// </remarks>
/// <param name="Restarts">How many of the failures have discarded the work.</param>
/// <param name="HasResumed">Whether the repair has made progress since the last failure.</param>
internal readonly record struct RepairFailures(int Count, int Restarts, bool HasResumed)
{
    /// <summary>
    /// The number of failures at which a repair is reported as blocked. Earlier failures are usually caused by a leader
    /// change or a restart, so they are retried soon and not reported.
    /// </summary>
    public const int UntilBlocked = 3;

    public bool IsBlocked => Count >= UntilBlocked && !HasResumed;

    public RepairFailures AfterFailure(bool startsOver) =>
        new(Count + 1, startsOver ? Restarts + 1 : Restarts, HasResumed: false);

    public RepairFailures AfterProgress() => new(Count: Restarts, Restarts, HasResumed: true);
}
