using System.Collections.Concurrent;

namespace Ottla.Runtime;

/// <summary>A table that threads share, through which a walk has the same order on every machine.</summary>
/// <remarks>
/// .NET's has a lock for each processor, and the number of its locks decides when it grows, which changes its order: a seed of the
/// simulator would play otherwise elsewhere. The order also follows the keys' hashes. Those of numbers and of plain strings are the same in
/// every process; a table that is walked, and whose keys are tuples or records with a string, needs a comparer or is sorted.
/// </remarks>
public sealed class SharedTable<TKey, TValue>(IEqualityComparer<TKey>? comparer = null) : ConcurrentDictionary<TKey, TValue>(Locks, FirstCapacity, comparer)
    where TKey : notnull
{
    /// <summary>Reading takes none, and these tables are seldom written.</summary>
    private const int Locks = 4;

    private const int FirstCapacity = 31;
}
