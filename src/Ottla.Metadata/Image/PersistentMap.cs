using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Image;

/// <summary>One key of a <see cref="PersistentMap{TKey,TValue}"/> with its value.</summary>
public sealed class PersistentEntry<TKey, TValue>
{
    internal PersistentEntry(uint hash, TKey key, TValue value, PersistentEntry<TKey, TValue>? next)
    {
        Hash = hash;
        Key = key;
        Value = value;
        Next = next;
    }

    public TKey Key { get; }

    public TValue Value { get; }

    internal uint Hash { get; }

    /// <summary>Another key of the same hash.</summary>
    internal PersistentEntry<TKey, TValue>? Next { get; }

    public void Deconstruct(out TKey key, out TValue value)
    {
        key = Key;
        value = Value;
    }
}

/// <summary>
/// An immutable map that any thread may read. A change copies the few nodes on the path to the key and shares all other
/// nodes with the previous map.
/// </summary>
/// <remarks>
/// <para>
/// It is a hash array mapped trie. Each level uses the next five bits of the key's hash to select one of 32 branches,
/// and a node stores only the branches in use.
/// </para>
/// <para>
/// The enumeration order must be the same in every process. It depends only on the hashes (for equal hashes, on the
/// order of changes), so keys need stable hashes (<see cref="StableHash"/>). The map itself hashes strings that way.
/// </para>
/// <para>
/// System.Collections.Immutable is not used for two reasons. It needs twice the memory: here a key costs about 58
/// bytes. It also slows startup: unless the program and the framework are precompiled together, several hundred of its
/// methods are JIT-compiled for Ottla's structs.
/// </para>
/// </remarks>
public sealed class PersistentMap<TKey, TValue> : IEnumerable<PersistentEntry<TKey, TValue>>
    where TKey : notnull, IEquatable<TKey>
    where TValue : class
{
    public static readonly PersistentMap<TKey, TValue> Empty = new(new Node(bitmap: 0, slots: []), count: 0);

    /// <summary>Bits of the hash that one node looks at.</summary>
    private const int BitsPerLevel = 5;

    /// <summary>Selects one of a node's 32 branches from the low bits of a shifted hash.</summary>
    private const uint BranchMask = (1u << BitsPerLevel) - 1;

    private readonly Node _root;

    private PersistentMap(Node root, int count)
    {
        _root = root;
        Count = count;
    }

    public int Count { get; }

    public bool IsEmpty => Count == 0;

    public IEnumerable<TKey> Keys
    {
        get
        {
            foreach (var entry in this)
                yield return entry.Key;
        }
    }

    public IEnumerable<TValue> Values
    {
        get
        {
            foreach (var entry in this)
                yield return entry.Value;
        }
    }

    public TValue this[TKey key] => GetValueOrDefault(key) ?? throw new KeyNotFoundException($"There is no {key}");

    public bool TryGetValue(TKey key, [NotNullWhen(true)] out TValue? value)
    {
        value = GetValueOrDefault(key);
        return value is not null;
    }

    public bool ContainsKey(TKey key) => GetValueOrDefault(key) is not null;

    /// <summary>Returns the key's value, or null if the map does not contain the key.</summary>
    public TValue? GetValueOrDefault(TKey key)
    {
        var hash = HashOf(key);
        var node = _root;
        for (var remainingHash = hash; ; remainingHash >>= BitsPerLevel)
        {
            var branchBit = 1u << (int)(remainingHash & BranchMask);
            if ((node.Bitmap & branchBit) == 0)
                return null;
            var slot = node.Slots[node.Index(branchBit)];
            if (slot is Node child)
            {
                node = child;
                continue;
            }

            for (var entry = (PersistentEntry<TKey, TValue>?)slot; entry is not null; entry = entry.Next)
            {
                if (entry.Hash == hash && entry.Key.Equals(key))
                    return entry.Value;
            }

            return null;
        }
    }

    /// <summary>Returns a map in which the key has this value.</summary>
    public PersistentMap<TKey, TValue> SetItem(TKey key, TValue value)
    {
        var isNewKey = true;
        var entry = new PersistentEntry<TKey, TValue>(HashOf(key), key, value, next: null);
        var root = Set(_root, entry, shift: 0, ref isNewKey);
        return new PersistentMap<TKey, TValue>(root, isNewKey ? Count + 1 : Count);
    }

    /// <summary>Returns a map without the key, or this map if it does not contain the key.</summary>
    public PersistentMap<TKey, TValue> Remove(TKey key)
    {
        if (!ContainsKey(key))
            return this;
        return Count == 1
            ? Empty
            : new PersistentMap<TKey, TValue>(RemoveFrom(_root, HashOf(key), key, shift: 0), Count - 1);
    }

    public IEnumerator<PersistentEntry<TKey, TValue>> GetEnumerator() => Walk(_root).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static IEnumerable<PersistentEntry<TKey, TValue>> Walk(Node root)
    {
        var stack = new Stack<Node>();
        stack.Push(root);
        while (stack.TryPop(out var node))
        {
            foreach (var slot in node.Slots)
            {
                if (slot is Node child)
                    stack.Push(child);
                else
                {
                    for (var entry = (PersistentEntry<TKey, TValue>?)slot; entry is not null; entry = entry.Next)
                        yield return entry;
                }
            }
        }
    }

    /// <summary>
    /// Returns a copy of the node with the entry. It clears <paramref name="isNewKey"/> if the key already existed.
    /// </summary>
    private static Node Set(Node node, PersistentEntry<TKey, TValue> entry, int shift, ref bool isNewKey)
    {
        var branchBit = 1u << (int)((entry.Hash >> shift) & BranchMask);
        var index = node.Index(branchBit);
        if ((node.Bitmap & branchBit) == 0)
            return node.Insert(branchBit, index, entry);
        if (node.Slots[index] is Node child)
            return node.Replace(index, Set(child, entry, shift + BitsPerLevel, ref isNewKey));
        var existing = (PersistentEntry<TKey, TValue>)node.Slots[index];
        if (existing.Hash != entry.Hash)
            return node.Replace(index, Split(existing, entry, shift + BitsPerLevel));
        // The hashes are equal, so the entry joins this chain, replacing any entry with the same key.
        var otherKeysWithSameHash = ChainWithout(existing, entry.Key, out var found);
        isNewKey = !found;
        return node.Replace(
            index,
            otherKeysWithSameHash is null
                ? entry
                : new PersistentEntry<TKey, TValue>(entry.Hash, entry.Key, entry.Value, otherKeysWithSameHash)
        );
    }

    /// <summary>
    /// Returns a subtree that holds two entries with different hashes. It has one level for each branch that they
    /// share.
    /// </summary>
    private static Node Split(PersistentEntry<TKey, TValue> first, PersistentEntry<TKey, TValue> second, int shift)
    {
        // Different hashes must diverge before their 32 bits are used up.
        Invariant.That(shift < 32);
        var firstBranch = (int)((first.Hash >> shift) & BranchMask);
        var secondBranch = (int)((second.Hash >> shift) & BranchMask);
        if (firstBranch == secondBranch)
            return new Node(1u << firstBranch, [Split(first, second, shift + BitsPerLevel)]);

        var bitmap = (1u << firstBranch) | (1u << secondBranch);
        return new Node(bitmap, firstBranch < secondBranch ? [first, second] : [second, first]);
    }

    /// <summary>Returns a copy of the node without the key, which must be present.</summary>
    private static Node RemoveFrom(Node node, uint hash, TKey key, int shift)
    {
        var branchBit = 1u << (int)((hash >> shift) & BranchMask);
        var index = node.Index(branchBit);
        if (node.Slots[index] is Node child)
        {
            var newChild = RemoveFrom(child, hash, key, shift + BitsPerLevel);
            // Collapse a node with a single entry, so that the trie's shape and enumeration order do not depend on
            // removed keys.
            return node.Replace(
                index,
                newChild.Slots is [PersistentEntry<TKey, TValue> onlyEntry] ? onlyEntry : newChild
            );
        }

        var others = ChainWithout((PersistentEntry<TKey, TValue>)node.Slots[index], key, out _);
        return others is null ? node.Delete(branchBit, index) : node.Replace(index, others);
    }

    /// <summary>
    /// Copies a chain of entries with the same hash, leaving out one key. Returns null if no entry remains.
    /// </summary>
    private static PersistentEntry<TKey, TValue>? ChainWithout(
        PersistentEntry<TKey, TValue>? chain,
        TKey key,
        out bool found
    )
    {
        found = false;
        PersistentEntry<TKey, TValue>? rest = null;
        for (; chain is not null; chain = chain.Next)
        {
            if (chain.Key.Equals(key))
                found = true;
            else
                rest = new PersistentEntry<TKey, TValue>(chain.Hash, chain.Key, chain.Value, rest);
        }

        return rest;
    }

    /// <summary>Mixes the hash so that its low bits, which the trie uses first, depend on all bits.</summary>
    private static uint HashOf(TKey key)
    {
        // The multiplier is 2^32 divided by the golden ratio (Fibonacci hashing).
        var hash = (uint)(key is string text ? StableHash.Of(text) : key.GetHashCode()) * 0x9E3779B9;
        return hash ^ (hash >> 15);
    }

    /// <summary>
    /// A trie node. The bitmap has a bit for each branch in use. The slots hold those branches in order, each either a
    /// child node or a chain of entries with the same hash.
    /// </summary>
    private sealed class Node(uint bitmap, object[] slots)
    {
        public uint Bitmap => bitmap;

        public object[] Slots => slots;

        /// <summary>
        /// Returns the slot index of a branch, which is the number of lower branches in use. With branches 1, 4 and 9
        /// in use, branch 9 is in slot 2.
        /// </summary>
        public int Index(uint branchBit) => BitOperations.PopCount(bitmap & (branchBit - 1));

        public Node Insert(uint branchBit, int index, object slot)
        {
            var copy = new object[slots.Length + 1];
            Array.Copy(slots, copy, index);
            copy[index] = slot;
            Array.Copy(slots, index, copy, index + 1, slots.Length - index);
            return new Node(bitmap | branchBit, copy);
        }

        public Node Replace(int index, object slot)
        {
            var copy = (object[])slots.Clone();
            copy[index] = slot;
            return new Node(bitmap, copy);
        }

        public Node Delete(uint branchBit, int index)
        {
            var copy = new object[slots.Length - 1];
            Array.Copy(slots, copy, index);
            Array.Copy(slots, index + 1, copy, index, copy.Length - index);
            return new Node(bitmap & ~branchBit, copy);
        }
    }
}
