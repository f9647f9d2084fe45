using System.Numerics;

namespace Ottla.Runtime.Metering;

/// <summary>A log-linear histogram of times in microseconds or sizes in bytes.</summary>
/// <remarks>
/// Recording is thread-safe, and takes two atomic additions without a lock or allocation. Each power of two has eight
/// buckets, so a quantile is off by at most an eighth. Hot paths use one histogram per processor
/// (<see cref="Striped{T}"/>).
/// </remarks>
public sealed class Histogram
{
    private const int SubBucketBits = 3;
    private const int SubBuckets = 1 << SubBucketBits;

    /// <summary>Values are below 2^37: 38 hours in microseconds, 128 GiB in bytes.</summary>
    private const int BitsMax = 37;

    internal const int Buckets = (BitsMax - SubBucketBits + 1) * SubBuckets;

    private readonly long[] _counts = new long[Buckets];
    private long _sum;

    /// <summary>Records a value, clamped to the supported range.</summary>
    public void Record(long value)
    {
        value = Math.Clamp(value, 0, (1L << BitsMax) - 1);
        Interlocked.Increment(ref _counts[BucketOf(value)]);
        Interlocked.Add(ref _sum, value);
    }

    /// <summary>Adds all values recorded so far to a distribution.</summary>
    public void AddTo(Distribution distribution) => distribution.Add(_counts, Volatile.Read(ref _sum));

    /// <summary>
    /// Returns a value's bucket. The buckets form groups of eight. In group 0, the values 0 to 7 have a bucket each.
    /// Each later group covers one power of two: group 1 has the values 8 to 15 in buckets of width 1, group 2 has 16
    /// to 31 in buckets of width 2, and so on.
    /// </summary>
    internal static int BucketOf(long value)
    {
        if (value < SubBuckets)
            return (int)value;

        // The highest set bit selects the group, and the next three bits select the bucket in that group.
        var widthBits = BitOperations.Log2((ulong)value) - SubBucketBits;
        var group = widthBits + 1;
        var indexInGroup = (int)(value >> widthBits) & (SubBuckets - 1);
        return group * SubBuckets + indexInGroup;
    }

    /// <summary>Returns a bucket's inclusive lower and exclusive upper bound.</summary>
    internal static (long From, long To) BoundsOf(int bucket)
    {
        if (bucket < SubBuckets)
            return (bucket, bucket + 1);
        var group = bucket / SubBuckets;
        var indexInGroup = bucket % SubBuckets;
        var width = 1L << (group - 1);
        var from = (SubBuckets + indexInGroup) * width;
        return (from, from + width);
    }
}
