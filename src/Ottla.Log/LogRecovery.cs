namespace Ottla.Log;

/// <summary>The recovery work that opening a log required.</summary>
/// <param name="SegmentsRecovered">
/// The number of segments after the recovery point that were scanned because of an unclean shutdown.
/// </param>
/// <param name="BytesRecovered">The size of those segments.</param>
/// <param name="BytesCut">The bytes that were truncated, from the first invalid batch on.</param>
internal readonly record struct LogRecovery(int SegmentsRecovered, long BytesRecovered, long BytesCut)
{
    /// <summary>
    /// Whether a crash came after the log had deleted all its segments in order to restart empty. The checkpoints then
    /// still count the deleted records as flushed.
    /// </summary>
    public bool WasRestartInterrupted { get; init; }
}
