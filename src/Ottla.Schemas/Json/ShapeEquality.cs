using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// Recognizes the subschemas (shapes) that are equal in two schemas. They need no compatibility proof, whatever
/// keywords they use.
/// </summary>
/// <remarks>It belongs to one comparison. It does not recurse, so the depth of a schema does not limit it.</remarks>
internal sealed class ShapeEquality(KeywordInterpretation interpretation, Comparison comparison)
{
    /// <summary>Deep enough to reach the property that tells the alternatives of a union apart.</summary>
    private const int HashedLevels = 4;

    private readonly Dictionary<(JsonShape, JsonShape), bool> _areSameCache = [];
    private readonly Dictionary<(JsonShape, int), int> _hashes = [];

    public bool AreSame(JsonShape one, JsonShape other)
    {
        // Take the variant of each shape that this comparison uses: with or without the keywords that its
        // draft ignores.
        (one, other) = (interpretation.Interpret(one), interpretation.Interpret(other));
        if (one == other)
            return true;
        // A shape's canonical form consists of a text of its own keywords, and a list of its subschemas.
        if (
            one.Properties.Count != other.Properties.Count
            || one.CanonicalForm.Keywords != other.CanonicalForm.Keywords
        )
            return false;
        if (one.CanonicalForm.Children.Count == 0)
            return true;
        return AreAllDescendantsSame(one, other);
    }

    /// <summary>Walks both shapes in step, breadth first, until a pair of subschemas differs in its keywords.</summary>
    private bool AreAllDescendantsSame(JsonShape one, JsonShape other)
    {
        // This list is the search's queue. Each entry has the index of its parent pair, so that a difference can be
        // traced back to the root.
        const int NoParent = -1;
        List<((JsonShape One, JsonShape Other) Pair, int Parent)> reached = [((one, other), NoParent)];
        HashSet<(JsonShape, JsonShape)> seen = [(one, other)];
        for (var at = 0; at < reached.Count; at++)
        {
            var pair = reached[at].Pair;
            var isCached = _areSameCache.TryGetValue(pair, out var isCachedAsSame);
            if (isCachedAsSame)
                continue;
            var isCachedAsDifferent = isCached;
            if (isCachedAsDifferent || pair.One.CanonicalForm.Keywords != pair.Other.CanonicalForm.Keywords)
            {
                // This pair differs, and so does every pair on the path to it.
                for (var ancestor = at; ancestor != NoParent; ancestor = reached[ancestor].Parent)
                    _areSameCache[reached[ancestor].Pair] = false;
                return false;
            }

            var childrenOfOne = pair.One.CanonicalForm.Children.Select(interpretation.Interpret);
            var childrenOfOther = pair.Other.CanonicalForm.Children.Select(interpretation.Interpret);
            foreach (var children in childrenOfOne.Zip(childrenOfOther))
            {
                if (children.First == children.Second || !seen.Add(children))
                    continue;
                comparison.CountSteps();
                reached.Add((children, at));
            }
        }

        // No reachable pair differs, so all visited pairs are equal, including those on a cycle.
        foreach (var pair in seen)
            _areSameCache[pair] = true;
        return true;
    }

    /// <summary>For each shape, the index of an equal one among the others, or -1. No index occurs twice.</summary>
    public int[] FindEqualIndexes(List<JsonShape> shapes, List<JsonShape> others)
    {
        comparison.CountSteps(shapes.Count + others.Count);
        var unmatchedByHash = Enumerable
            .Range(0, others.Count)
            .GroupBy(at => HashOf(others[at], HashedLevels))
            .ToDictionary(group => group.Key, group => group.ToList());
        var equalIndexes = new int[shapes.Count];
        foreach (var (index, shape) in shapes.Index())
        {
            var candidates = unmatchedByHash.GetValueOrDefault(HashOf(shape, HashedLevels)) ?? [];
            var found = candidates.FirstOrDefault(at => AreSame(shape, others[at]), -1);
            candidates.Remove(found);
            equalIndexes[index] = found;
        }

        return equalIndexes;
    }

    private int HashOf(JsonShape shape, int levels)
    {
        shape = interpretation.Interpret(shape);
        if (_hashes.TryGetValue((shape, levels), out var hash))
            return hash;
        hash = shape.CanonicalForm.Keywords.GetHashCode(StringComparison.Ordinal);
        foreach (var child in levels > 0 ? shape.CanonicalForm.Children : [])
            hash = HashCode.Combine(hash, HashOf(child, levels - 1));
        return _hashes[(shape, levels)] = hash;
    }
}
