using System.Numerics;

namespace Ottla.Cli.Tools.Bench;

/// <summary>
/// A high dynamic range histogram of microseconds: a percentile is at most 0.1 % too high, for any value. Not
/// thread-safe.
/// </summary>
internal sealed class LatencyHistogram
{
    /// <summary>Each power of two has 2^10 buckets.</summary>
    private const int PrecisionBits = 10;

    /// <summary>Larger values are recorded as this maximum, which is about 19 hours.</summary>
    private const long ValueMax = (1L << 36) - 1;

    private readonly long[] _counts = new long[IndexOf(ValueMax) + 1];
    private long _sum;

    public long Count { get; private set; }

    public long Max { get; private set; }

    public double Mean => Count == 0 ? 0 : (double)_sum / Count;

    public void Record(long microseconds)
    {
        var value = Math.Clamp(microseconds, 0, ValueMax);
        _counts[IndexOf(value)]++;
        Count++;
        _sum += value;
        Max = Math.Max(Max, value);
    }

    /// <summary>The value that this percentage of all values does not exceed; 0 if there are none.</summary>
    public long Percentile(double percent)
    {
        var remainingRank = Math.Max(1, (long)Math.Ceiling((decimal)percent * Count / 100));
        for (var index = 0; index < _counts.Length; index++)
        {
            remainingRank -= _counts[index];
            if (remainingRank <= 0)
                return Math.Min(Max, HighestOf(index));
        }

        return Max;
    }

    public void Clear()
    {
        Array.Clear(_counts, 0, IndexOf(Max) + 1);
        (Count, _sum, Max) = (0, 0, 0);
    }

    /// <summary>
    /// Returns a value's bucket. Values below 2,048 have a bucket each. Larger values keep only their 11 highest bits,
    /// so buckets are 2 wide up to 4,095, 4 wide up to 8,191, and so on.
    /// </summary>
    private static int IndexOf(long value)
    {
        var shift = Math.Max(0, BitOperations.Log2((ulong)value) - PrecisionBits);
        return (shift << PrecisionBits) + (int)(value >> shift);
    }

    /// <summary>
    /// Returns the highest value that falls into a bucket. It is the inverse of <see cref="IndexOf"/>.
    /// </summary>
    private static long HighestOf(int index)
    {
        var shift = Math.Max(0, (index >> PrecisionBits) - 1);
        var highestBits = index - (shift << PrecisionBits);
        var lowestOfNextBucket = (long)(highestBits + 1) << shift;
        return lowestOfNextBucket - 1;
    }
}
