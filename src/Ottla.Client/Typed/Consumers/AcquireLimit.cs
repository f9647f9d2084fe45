namespace Ottla.Client;

/// <summary>
/// Decides how many records a share consumer acquires with its next fetch: about as many as the application processes
/// in a second. At 100 ms per record, for example, the limits are 1, 4, and then 10.
/// </summary>
/// <remarks>
/// The limit starts at one, because the processing time is not known yet, and grows at most fourfold per fetch. It is
/// not thread-safe.
/// </remarks>
internal sealed class AcquireLimit(int recordsMax)
{
    private const double GrowthMax = 4;

    private static readonly TimeSpan Target = TimeSpan.FromSeconds(1);

    private int _limit = 1;

    // The records finished since the last fetch, and the time that they took together.
    private int _finished;
    private TimeSpan _processingTime;

    /// <summary>How many more records are acquired one at a time. See <see cref="RecordReleased"/>.</summary>
    private int _released;

    /// <summary>
    /// Counts records that were released unprocessed because the application's consume loop ended. Each release uses up
    /// one of a record's delivery attempts. The same number of records is then acquired one at a time, so that they do
    /// not lose another attempt if the loop ends again.
    /// </summary>
    public void RecordReleased(int count) => _released += count;

    public void RecordFinished(TimeSpan duration)
    {
        if (_released > 0)
            _released--;
        _finished++;
        _processingTime += duration;
    }

    /// <summary>The limit for the next fetch, from the records that were finished since the last one.</summary>
    public int Next()
    {
        if (_finished > 0)
        {
            // If 4 records took 0.4 s, then 2.5 times as many fit into the target time.
            var growth = Math.Min(GrowthMax, Target / _processingTime);
            _limit = (int)Math.Clamp(_finished * growth, 1, recordsMax);
        }

        _finished = 0;
        _processingTime = TimeSpan.Zero;
        return _released > 0 ? 1 : _limit;
    }
}
