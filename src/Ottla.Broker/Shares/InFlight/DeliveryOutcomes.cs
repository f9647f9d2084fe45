namespace Ottla.Broker.Shares.InFlight;

/// <summary>How the deliveries of a share partition have ended, for `ottla doctor`. The times are monotonic.</summary>
/// <param name="Exhausted">The records that have reached the delivery limit.</param>
/// <param name="FailedInARow">The records that were rejected or exhausted since one was last accepted.</param>
/// <param name="WorkedMs">When a record was last completed, or had its lock renewed.</param>
internal readonly record struct DeliveryOutcomes(long Exhausted, long? ExhaustedMs, long FailedInARow, long? WorkedMs)
{
    public DeliveryOutcomes AfterRenewal(long nowMs) => this with { WorkedMs = nowMs };

    public DeliveryOutcomes AfterAcceptance(long nowMs) => this with { FailedInARow = 0, WorkedMs = nowMs };

    public DeliveryOutcomes AfterRejection(long records, long nowMs) =>
        this with
        {
            FailedInARow = FailedInARow + records,
            WorkedMs = nowMs,
        };

    public DeliveryOutcomes AfterExhaustion(long records, long nowMs) =>
        AfterRejection(records, nowMs) with
        {
            Exhausted = Exhausted + records,
            ExhaustedMs = nowMs,
        };
}
