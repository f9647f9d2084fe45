namespace Ottla.Balancing.Planning;

/// <summary>
/// Enumerates each number from 0 to count - 1 once, in an order whose every prefix is spread over the whole range. For
/// a count of 10, the order is 7, 4, 1, 8, 5, 2, 9, 6, 3, 0. The rebalance planner uses it instead of a random sample,
/// so that the same cluster always gets the same plan.
/// </summary>
internal struct ScatteredRange
{
    private const double GoldenRatio = 0.6180339887;

    private readonly int _count;
    private readonly int _stride;
    private int _left;

    /// <param name="skip">The position in that order at which to start.</param>
    public ScatteredRange(int count, long skip)
    {
        _count = count;
        _left = count;
        _stride = Math.Max(1, (int)(count * GoldenRatio));
        if (count == 0)
            return;

        // A stride near the golden ratio of the count spreads the numbers evenly. It must be coprime with the count to
        // reach every number.
        while (GreatestCommonDivisor(_stride, count) != 1)
            _stride++;
        var skippedStrides = skip % count;
        Current = (int)(skippedStrides * _stride % count);
    }

    public int Current { get; private set; }

    public readonly ScatteredRange GetEnumerator() => this;

    public bool MoveNext()
    {
        Current += _stride;
        if (Current >= _count)
            Current -= _count;
        return _left-- > 0;
    }

    private static int GreatestCommonDivisor(int a, int b) => b == 0 ? a : GreatestCommonDivisor(b, a % b);
}
