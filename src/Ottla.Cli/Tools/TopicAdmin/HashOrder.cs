using System.Numerics;

namespace Ottla.Cli.Tools.TopicAdmin;

/// <summary>
/// Orders topics as a Java HashMap of their names does, which is the order in which Apache Kafka's tool describes them.
/// </summary>
/// <remarks>
/// The only purpose is that both tools produce identical output. The output of --list is sorted instead.
/// </remarks>
internal static class HashOrder
{
    /// <summary>The default load factor of a Java HashMap.</summary>
    private const double LoadFactor = 0.75;

    public static List<T> Of<T>(IReadOnlyCollection<T> items, Func<T, string> name)
    {
        // A HashMap has a power of two of buckets, and doubles them when it is fuller than the load factor.
        var buckets = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(1, items.Count));
        if (items.Count > buckets * LoadFactor)
            buckets *= 2;
        return [.. items.OrderBy(item => Bucket(name(item), buckets))];
    }

    /// <summary>Computes Java's String.hashCode, and maps it to a bucket as HashMap does.</summary>
    private static int Bucket(string name, int buckets)
    {
        var hash = 0u;
        foreach (var letter in name)
            hash = (31 * hash) + letter;
        var spreadHash = hash ^ (hash >> 16);
        return (int)(spreadHash & (uint)(buckets - 1));
    }
}
