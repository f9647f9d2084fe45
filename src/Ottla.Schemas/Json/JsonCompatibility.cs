using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// Checks the compatibility of two JSON Schemas. It tries to prove that every value that is valid under the writer's
/// schema is also valid under the reader's, and reports an incompatibility wherever it finds no proof.
/// </summary>
/// <remarks>
/// <para>
/// A shape is a parsed schema or subschema. The reader is one shape. The writer is a <see cref="WriterValueSet"/>: the
/// values that satisfy a list of shapes, called its constraints. For example, `allOf: [A, B]` gives the constraints A
/// and B.
/// </para>
/// <para>
/// A union is an `anyOf` or `oneOf`, and its alternatives are in <c>Branches</c>. A value must match at least one
/// alternative of an `anyOf`, but exactly one of a `oneOf`. A choice is a constraint of the writer that splits its
/// values into cases: a union or an `if`. For example, the reader accepts `anyOf: [A, B]` if it accepts the case A and
/// the case B.
/// </para>
/// <para>
/// This class handles the keywords that combine schemas. <see cref="KeywordCompatibility"/> handles the plain keywords,
/// such as `type` and `minimum`. Where several proofs are possible, each runs as a trial, which returns success or
/// failure and reports nothing. A Compare method that returns without reporting anything has found a proof.
/// </para>
/// <para>
/// Recursive schemas are handled by induction. Every rule either splits a shape or descends into a property or item, so
/// the same reader and writer can be reached again only for a smaller value. That repeated comparison is assumed to
/// succeed.
/// </para>
/// </remarks>
internal sealed class JsonCompatibility
{
    private const int ValidationStepsMax = 2_000_000;

    /// <summary>
    /// Collects the incompatibilities, runs trials, remembers the compared pairs, and limits the total work.
    /// </summary>
    private readonly Comparison _comparison;

    /// <summary>Selects whether the keywords that a schema's draft ignores are applied.</summary>
    private readonly KeywordInterpretation _interpretation;
    private readonly JsonValidator _validator;
    private readonly ShapeEquality _equality;

    /// <summary>Turns a list of constraints into the set of values that satisfy them all.</summary>
    private readonly WriterValueSetCache _valueSets;
    private readonly KeywordCompatibility _keywords;

    public JsonCompatibility(Comparison comparison, KeywordInterpretation interpretation)
    {
        (_comparison, _interpretation) = (comparison, interpretation);
        _validator = new JsonValidator(interpretation, ValidationStepsMax);
        _equality = new ShapeEquality(interpretation, comparison);
        _valueSets = new WriterValueSetCache(interpretation, comparison);
        _keywords = new KeywordCompatibility(comparison, _valueSets, Compare);
    }

    public void Compare(JsonShape reader, JsonShape writer)
    {
        if (!_equality.AreSame(reader, writer))
            Compare(reader, _valueSets.Satisfying(writer), "$");
    }

    private void Compare(JsonShape reader, WriterValueSet writer, string path)
    {
        reader = _interpretation.Interpret(reader);

        // There is nothing to prove if the reader accepts every value, or the writer has none.
        if (reader == JsonShape.Any || writer.Types == JsonTypes.None)
            return;
        _comparison.CompareOnce(reader, writer, () => CompareNewPair(reader, writer, path));
    }

    private void CompareNewPair(JsonShape reader, WriterValueSet writer, string path)
    {
        // Scanning the constraints counts toward the comparison's work limit.
        const int constraintsPerStep = 8;
        _comparison.CountSteps(writer.Constraints.Count / constraintsPerStep);

        // A conjunction, such as `allOf`, accepts the values if each of its parts does.
        if (reader.Parts is { } parts)
        {
            parts.ForEach(part => Compare(part, writer, path));
            return;
        }

        var writerHasSameConstraint = writer.Constraints.Exists(constraint => _equality.AreSame(reader, constraint));
        if (writerHasSameConstraint)
            return;

        // Use the most specific form that the writer has: a list of values, cases, or only its keywords.
        if (writer.PlainConstraints.Find(constraint => constraint.AllowedValues is not null) is { } enumConstraint)
            CompareEnumValues(reader, writer, enumConstraint, path);
        else if (writer.Choices.Count > 0)
            CompareByAnyChoice(reader, writer, path);
        else
            CompareWithoutCases(reader, writer, path);
    }

    /// <summary>
    /// Whether the reader provably accepts all of the writer's values. It is a trial, so it reports nothing.
    /// </summary>
    private bool Accepts(JsonShape reader, WriterValueSet writer) =>
        _comparison.RunTrial(() => Compare(reader, writer, ""));

    /// <summary>Whether the constraints provably allow no value at all.</summary>
    private bool AllowsNoValue(WriterValueSet values) => Accepts(JsonShape.False, values);

    private WriterValueSet WithConstraint(WriterValueSet values, JsonShape constraint) =>
        _valueSets.Satisfying(values.Constraints.Append(constraint));

    private void CompareEnumValues(JsonShape reader, WriterValueSet writer, JsonShape enumConstraint, string path)
    {
        // The writer allows only a fixed list of values, so each value is validated against the reader directly. The
        // first value that may be written but is not proven valid decides the result. IsValid returns null if it cannot
        // tell, because a pattern cannot be evaluated.
        foreach (var value in enumConstraint.AllowedValues!.Values)
        {
            var isProvenValid = _validator.IsValid(reader, value) == true;
            if (isProvenValid || !MayBeWritten(value))
                continue;

            // If the validity is unknown, comparing keywords can still succeed, because the writer may have the same
            // pattern. That proof covers all remaining values too.
            var isValidityUnknown = _validator.IsValid(reader, value) is null;
            if (isValidityUnknown && _comparison.RunTrial(() => CompareWithoutCases(reader, writer, path)))
                return;

            _keywords.Fail(
                "ENUM_ARRAY_NARROWED",
                path,
                $"the value {SchemaException.Excerpt(value.GetRawText())} is invalid"
            );
            return;
        }

        bool MayBeWritten(JsonElement value) =>
            writer.Constraints.TrueForAll(constraint => _validator.IsValid(constraint, value) != false);
    }

    /// <summary>
    /// Tries one proof for each of the writer's choices, and one without cases. Combining choices would take
    /// exponential time.
    /// </summary>
    private void CompareByAnyChoice(JsonShape reader, WriterValueSet writer, string path)
    {
        var proofs = writer.Choices.ConvertAll<Action>(choice => () => CompareCases(reader, writer, choice, path));

        // The order is by how promising a proof is. The cases go first if they can be paired with the reader's
        // alternatives, or if the writer has no plain keywords outside them to compare with the reader's.
        var isReaderUnion = reader.Branches is [_, ..];
        var hasNoKeywordsToCompare = reader.IsPlain && writer.PlainConstraints.Count == 0;
        var prefersCases = isReaderUnion || hasNoKeywordsToCompare;
        Action proofWithoutCases = () => CompareWithoutCases(reader, writer, path);
        if (prefersCases)
            proofs.Add(proofWithoutCases);
        else
            proofs.Insert(0, proofWithoutCases);
        if (proofs.Exists(_comparison.RunTrial))
            return;

        // Every proof failed. Outside a trial, repeat the most promising proof, which is first in the list, to report
        // its reasons.
        if (_comparison.IsInTrial)
            _keywords.Fail("TYPE_NARROWED", path, "a case is invalid");
        else
            proofs[0]();
    }

    /// <summary>
    /// Splits the writer's values into the cases of one choice, and checks that the reader accepts each case.
    /// </summary>
    private void CompareCases(JsonShape reader, WriterValueSet writer, JsonShape choice, string path)
    {
        // Each case consists of the constraints that all cases have in common, and those of the case itself.
        var common = _valueSets.Satisfying(writer.WithoutChoices);
        if (choice.Condition is var (test, then, otherwise))
        {
            // An `if` has two cases: the values that satisfy it and `then`, and the others, which satisfy `else`.
            CompareCase(reader, _valueSets.Satisfying([.. common.Constraints, test, then]), path);
            CompareCase(reader, _valueSets.Satisfying([.. common.Constraints, _valueSets.Not(test), otherwise]), path);
        }
        else if (reader.Branches is [_, ..])
        {
            CompareUnions(reader, common, choice, path);
        }
        else
        {
            foreach (var branch in choice.Branches!.TakeWhile(_ => !_comparison.HasTrialFailed))
                CompareCase(reader, WithConstraint(common, branch), path);
        }
    }

    private void CompareCase(JsonShape reader, WriterValueSet values, string path)
    {
        var isProven = Accepts(reader, values) || AllowsNoValue(values);
        if (isProven)
            return;

        // Repeat the failed trial to report its reasons.
        Compare(reader, values, path);
    }

    /// <summary>
    /// Compares a writer's `anyOf` or `oneOf` with the reader's. Unchanged alternatives are paired first, which avoids
    /// comparing every alternative with every other. If the writer has [A, B, C] and the reader [A, B2, C, D], only B
    /// needs a proof, against B2 or else D.
    /// </summary>
    /// <param name="common">The writer's constraints that hold for all its alternatives.</param>
    private void CompareUnions(JsonShape reader, WriterValueSet common, JsonShape writerUnion, string path)
    {
        var readerBranches = reader.Branches!;
        var writerBranches = writerUnion.Branches!;

        // For each of the writer's alternatives, the index of an equal one of the reader, or -1.
        var equalIndexes = _equality.FindEqualIndexes(writerBranches, readerBranches);
        var changedReaderIndexes = Enumerable.Range(0, readerBranches.Count).Except(equalIndexes).ToList();
        var changedWriterBranchCount = 0;
        for (var writerIndex = 0; writerIndex < writerBranches.Count && !_comparison.HasTrialFailed; writerIndex++)
        {
            var values = WithConstraint(common, writerBranches[writerIndex]);
            var acceptingIndex = equalIndexes[writerIndex];
            if (acceptingIndex < 0)
            {
                acceptingIndex = FindAcceptingChangedAlternative(values, changedWriterBranchCount);
                changedWriterBranchCount++;
            }

            // If the pairing gives no proof, compare this case with the reader's whole union.
            var isProven = acceptingIndex >= 0 && MatchesNoOtherAlternative(values, writerIndex, acceptingIndex);
            if (!isProven)
                CompareCase(reader, values, path);
        }

        // Returns the index of a changed alternative of the reader that accepts the values, or -1. The writer's n-th
        // changed alternative most likely became the reader's n-th changed one, so that is tried first.
        int FindAcceptingChangedAlternative(WriterValueSet values, int n)
        {
            var mostLikely = changedReaderIndexes.Skip(n).Take(1);
            var candidates = mostLikely.Concat(changedReaderIndexes);
            return candidates.FirstOrDefault(index => Accepts(readerBranches[index], values), -1);
        }

        // A reader's `oneOf` rejects a value that matches a second alternative, whereas an `anyOf` accepts it.
        bool MatchesNoOtherAlternative(WriterValueSet values, int writerIndex, int acceptingIndex)
        {
            if (!reader.IsOneOf)
                return true;

            var indexesToCheck = Enumerable.Range(0, readerBranches.Count);
            IEnumerable<JsonShape> knownDisjoint = [];
            if (writerUnion.IsOneOf)
            {
                // A value of the writer's `oneOf` matches only its own alternative. So it cannot match another one that
                // the reader has unchanged, and only the changed ones need a check.
                indexesToCheck = changedReaderIndexes;
                knownDisjoint = writerBranches.Where((_, index) => index != writerIndex);
            }

            return indexesToCheck.All(index =>
                index == acceptingIndex || AreDisjoint(values, readerBranches[index], knownDisjoint)
            );
        }
    }

    /// <summary>
    /// Whether none of the values can satisfy a shape. The caller knows that they satisfy none of the
    /// <paramref name="knownDisjoint"/> shapes, so it is also a proof if every overlapping value would satisfy one.
    /// </summary>
    private bool AreDisjoint(WriterValueSet values, JsonShape shape, IEnumerable<JsonShape> knownDisjoint)
    {
        var overlap = WithConstraint(values, shape);
        _comparison.CountSteps();
        return AllowsNoValue(overlap) || knownDisjoint.Any(other => Accepts(other, overlap));
    }

    /// <summary>
    /// Compares the reader with the writer's values as a whole, without splitting them by the writer's choices.
    /// </summary>
    private void CompareWithoutCases(JsonShape reader, WriterValueSet writer, string path)
    {
        if (reader.IsFalse)
            _keywords.Require(
                IsContradictory(writer),
                "TYPE_NARROWED",
                path,
                $"{Describe(writer.Types)} is not allowed"
            );
        else if (reader.Branches is not null)
            CompareWithReaderAlternatives(reader, writer, path);
        else if (reader.Not is { } not)
            _keywords.Require(
                AreDisjoint(writer, not, knownDisjoint: []),
                "NOT_TYPE_EXTENDED",
                path,
                "'not' may exclude more"
            );
        else if (reader.Condition is not null)
            CompareCondition(reader, writer, path);
        else if (reader.MetaSchema is { } url)
            _keywords.Fail("META_SCHEMA_ADDED", path, $"the value must match {url}");
        else if (reader.IsPlain)
            _keywords.Compare(reader, writer, path);
        else
        {
            // Only `unevaluatedProperties` and `unevaluatedItems` are left. They are approximated by a stricter plain
            // shape: whatever that accepts, the reader accepts too.
            _keywords.Compare(UnevaluatedApproximation.Stricter(reader, _interpretation), writer, path);
        }
    }

    /// <summary>
    /// Whether the plain keywords contradict each other, or a `not` excludes everything that the other constraints
    /// allow.
    /// </summary>
    private bool IsContradictory(WriterValueSet values) =>
        _keywords.AreContradictory(values)
        || values.Constraints.Exists(constraint => NegatesAllOthers(constraint, values));

    /// <summary>Whether the constraint is `not: X`, while the other constraints allow only values of X.</summary>
    private bool NegatesAllOthers(JsonShape constraint, WriterValueSet values)
    {
        if (constraint.Not is not { } negated)
            return false;

        var allowedByOthers = _valueSets.Satisfying(values.Constraints.Where(other => other != constraint));
        return Accepts(negated, allowedByOthers);
    }

    /// <summary>
    /// Checks that an alternative of the reader accepts the writer's values, and for a `oneOf`, that no second
    /// alternative can match them.
    /// </summary>
    private void CompareWithReaderAlternatives(JsonShape reader, WriterValueSet writer, string path)
    {
        var branches = reader.Branches!;
        var acceptingIndex = branches.FindIndex(branch => Accepts(branch, writer));
        if (acceptingIndex >= 0)
        {
            if (reader.IsOneOf)
                RequireNoSecondMatch(branches, acceptingIndex, writer, path);
        }
        else if (writer.Types.Named().Count() > 1)
        {
            // Each of the writer's types may match a different alternative.
            foreach (var type in writer.Types.Named())
                Compare(reader, WithConstraint(writer, JsonShape.OfTypes(type.Value)), path);
        }
        else
        {
            _keywords.Fail("SUM_TYPE_NARROWED", path, $"{Describe(writer.Types)} may match no alternative");
        }
    }

    /// <summary>Reports the first other alternative of a `oneOf` that the writer's values may also match.</summary>
    private void RequireNoSecondMatch(List<JsonShape> branches, int acceptingIndex, WriterValueSet writer, string path)
    {
        for (var index = 0; index < branches.Count; index++)
        {
            if (index == acceptingIndex || AreDisjoint(writer, branches[index], knownDisjoint: []))
                continue;

            _comparison.Report(
                "COMBINED_TYPE_CHANGED",
                path,
                $"a value of {_comparison.WriterLabel} may match both alternative {acceptingIndex + 1} and {index + 1} of oneOf in {_comparison.ReaderLabel}. "
                    + "Use anyOf, or give each alternative a type and a required property with its own const"
            );
            return;
        }
    }

    /// <summary>
    /// Checks that the values that satisfy the reader's `if` satisfy its `then`, and that all others satisfy its
    /// `else`.
    /// </summary>
    private void CompareCondition(JsonShape reader, WriterValueSet writer, string path)
    {
        var (test, then, otherwise) = reader.Condition!.Value;
        var holds =
            Holds(then, WithConstraint(writer, test)) && Holds(otherwise, WithConstraint(writer, _valueSets.Not(test)));
        _keywords.Require(holds, "CONDITION_CHANGED", path, "'if', 'then' and 'else' may be stricter");

        bool Holds(JsonShape consequence, WriterValueSet values) =>
            Accepts(consequence, values) || AllowsNoValue(values);
    }

    private static string Describe(JsonTypes types) =>
        types == JsonTypes.All ? "a value" : $"a value of type {types.Describe()}";
}
