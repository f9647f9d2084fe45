using System.Collections.Concurrent;

namespace Ottla.Runtime;

/// <summary>A ConcurrentDictionary whose enumeration order is the same on every machine.</summary>
/// <remarks>
/// By default, the number of locks depends on the processor count and affects when the table grows, which changes its
/// order. A simulator seed would then replay differently on another machine. The order also depends on the keys'
/// hashes, which are stable across processes for numbers and plain strings. If the keys are tuples or records with a
/// string, pass a comparer or sort before enumerating.
/// </remarks>
public sealed class SharedTable<TKey, TValue>(IEqualityComparer<TKey>? comparer = null)
    : ConcurrentDictionary<TKey, TValue>(Locks, FirstCapacity, comparer)
    where TKey : notnull
{
    /// <summary>Reads take no lock, and these tables are rarely written.</summary>
    private const int Locks = 4;

    private const int FirstCapacity = 31;

    /// <summary>
    /// Sorts a snapshot of the entries. It hides LINQ's method, which reads the count before it copies the entries, and
    /// so fails or returns empty ones if another thread changes the table.
    /// </summary>
    public IOrderedEnumerable<KeyValuePair<TKey, TValue>> OrderBy<TOrder>(
        Func<KeyValuePair<TKey, TValue>, TOrder> orderOf,
        IComparer<TOrder>? comparer = null
    ) => ToArray().OrderBy(orderOf, comparer);
}
