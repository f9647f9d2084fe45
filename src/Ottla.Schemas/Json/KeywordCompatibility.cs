using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// The part of the JSON Schema compatibility check that proves that the writer's keywords imply each plain keyword of
/// the reader. For example, a writer's `maxLength: 5` implies a reader's `maxLength: 10`. Failures are reported with
/// the codes of Confluent Schema Registry.
/// </summary>
/// <remarks>
/// A shape is a parsed JSON Schema or subschema. A plain keyword is any keyword except a combinator such as `anyOf`.
/// The values that the writer allows are described by constraints, which are shapes that all those values satisfy. A
/// trial is a comparison that only returns success or failure, and reports nothing.
/// </remarks>
/// <param name="comparison">Receives the reasons.</param>
/// <param name="valueSets">Builds the set of values that satisfy a list of shapes.</param>
/// <param name="compareSubschema">Compares a subschema, which can have combinators.</param>
internal sealed class KeywordCompatibility(
    Comparison comparison,
    WriterValueSetCache valueSets,
    Action<JsonShape, WriterValueSet, string> compareSubschema
)
{
    private static readonly RangeEnd _lowerEnd = new("minimum", "exclusiveMinimum", IsUpper: false);
    private static readonly RangeEnd _upperEnd = new("maximum", "exclusiveMaximum", IsUpper: true);

    public void Compare(JsonShape reader, WriterValueSet writer, string path)
    {
        var types = writer.Types;
        if (!reader.Types.HasFlag(types))
        {
            comparison.Report(
                reader.Types.Overlaps(types) ? "TYPE_NARROWED" : "TYPE_CHANGED",
                path,
                $"the type is {reader.Types.Describe()} in {comparison.ReaderLabel} but {types.Describe()} in {comparison.WriterLabel}"
            );
            return;
        }

        Require(
            reader.AllowedValues is null || EnumCoversWriter(reader, writer),
            "ENUM_ARRAY_NARROWED",
            path,
            "only the listed values are valid"
        );
        if (types.Overlaps(JsonTypes.Number))
            CompareNumbers(reader, writer, path);
        if (types.HasFlag(JsonTypes.Array))
            CompareArrays(reader, writer, path);
        if (types.HasFlag(JsonTypes.Object))
            CompareObjects(reader, writer, path);
        if (types.HasFlag(JsonTypes.String))
            CompareStrings(reader, writer, path);
    }

    /// <summary>Whether the plain keywords provably leave no value.</summary>
    public bool AreContradictory(WriterValueSet values) =>
        values.Types.Named().All(type => HasNoValueOfType(values, type.Value));

    private bool HasNoValueOfType(WriterValueSet values, JsonTypes type) =>
        type switch
        {
            JsonTypes.Integer or JsonTypes.Number => IsNumberRangeEmpty(values),
            JsonTypes.String => values.MinCount("Length") > values.MaxCount("Length") || HaveDisjointPatterns(values),
            JsonTypes.Array => values.MinCount("Items") > values.MaxCount("Items"),
            JsonTypes.Object => values.Required.Any(name => ForbidsProperty(values, name)),
            _ => false,
        };

    /// <summary>
    /// Whether the property can have no value. The schema `false` accepts only an empty set of values.
    /// </summary>
    private bool ForbidsProperty(WriterValueSet values, string name) =>
        Accepts(JsonShape.False, valueSets.OfProperty(values, name));

    /// <summary>
    /// Whether all the writer's numbers are multiples of the divisor. Integers are multiples of 1, and so of 0.5.
    /// </summary>
    private static bool AreAllMultiplesOf(WriterValueSet writer, JsonNumber divisor)
    {
        if (writer.Bounds("multipleOf").Any(step => step.IsMultipleOf(divisor)))
            return true;

        var hasOnlyIntegers = !writer.Types.HasFlag(JsonTypes.Fraction);
        return hasOnlyIntegers && JsonNumber.One.IsMultipleOf(divisor);
    }

    /// <summary>Whether an upper bound excludes every number that a lower bound allows.</summary>
    private static bool IsNumberRangeEmpty(WriterValueSet values)
    {
        return values.Bounds("minimum").Any(AreAllBelow) || values.Bounds("exclusiveMinimum").Any(AreAllAtMost);

        bool AreAllBelow(JsonNumber limit) => _upperEnd.IsImpliedBy(values, limit, isExclusive: true);

        bool AreAllAtMost(JsonNumber limit) => _upperEnd.IsImpliedBy(values, limit, isExclusive: false);
    }

    public void Require(bool holds, string code, string path, string restriction)
    {
        if (!holds)
            Fail(code, path, restriction);
    }

    public void Fail(string code, string path, string restriction) =>
        comparison.Report(code, path, $"{restriction} in {comparison.ReaderLabel}, unlike in {comparison.WriterLabel}");

    /// <summary>Whether the reader provably accepts all of the writer's values. Nothing is reported.</summary>
    public bool Accepts(JsonShape reader, WriterValueSet writer) =>
        comparison.RunTrial(() => compareSubschema(reader, writer, ""));

    /// <summary>Whether the reader's `enum` or `const` contains every value that the writer allows.</summary>
    private static bool EnumCoversWriter(JsonShape reader, WriterValueSet writer) =>
        writer.Types switch
        {
            JsonTypes.Null => reader.AllowedValues!.ContainsKey("null"),
            JsonTypes.Boolean => reader.AllowedValues!.ContainsKey("true") && reader.AllowedValues.ContainsKey("false"),
            _ => writer.PlainConstraints.Exists(constraint =>
                constraint.AllowedValues?.Keys.All(reader.AllowedValues!.ContainsKey) == true
            ),
        };

    private static List<JsonPattern> PatternsOf(WriterValueSet values) =>
        [.. values.PlainConstraints.Select(constraint => constraint.Pattern).OfType<JsonPattern>()];

    /// <summary>
    /// Whether no string can match both the last pattern and an earlier one. Missing another conflict is safe: it only
    /// loses a proof.
    /// </summary>
    private static bool HaveDisjointPatterns(WriterValueSet values) =>
        PatternsOf(values) is [.. var others, var last] && others.Exists(other => other.IsKnownToExclude(last));

    private void CompareStrings(JsonShape reader, WriterValueSet writer, string path)
    {
        CompareCounts(reader, writer, "Length", path);
        if (reader.Pattern is not { } pattern)
            return;
        var written = PatternsOf(writer);
        var holds = written.Exists(other => pattern.IsKnownToInclude(other));
        Require(holds, written.Count == 0 ? "PATTERN_ADDED" : "PATTERN_CHANGED", path, "this pattern applies");
    }

    private void CompareNumbers(JsonShape reader, WriterValueSet writer, string path)
    {
        foreach (var (name, limit) in reader.Bounds)
        {
            var holds = name switch
            {
                "minimum" or "exclusiveMinimum" => _lowerEnd.IsImpliedBy(writer, limit, name == _lowerEnd.Exclusive),
                "maximum" or "exclusiveMaximum" => _upperEnd.IsImpliedBy(writer, limit, name == _upperEnd.Exclusive),
                "multipleOf" => AreAllMultiplesOf(writer, limit),
                _ => true,
            };
            if (!holds)
                FailBound(reader, writer, name, path);
        }
    }

    private void CompareArrays(JsonShape reader, WriterValueSet writer, string path)
    {
        CompareCounts(reader, writer, "Items", path);
        var writerMaxItems = writer.MaxCount("Items");
        var areUnique = writerMaxItems <= 1 || writer.PlainConstraints.Exists(constraint => constraint.HasUniqueItems);
        Require(!reader.HasUniqueItems || areUnique, "UNIQUE_ITEMS_ADDED", path, "the items must be unique");
        var prefixLength = writer.PlainConstraints.Append(reader).Max(shape => shape.PrefixItems.Count);

        // Compare each prefix position, and one more that represents all later items.
        foreach (var at in Enumerable.Range(0, (int)Math.Min(prefixLength + 1, writerMaxItems)))
        {
            var writtenItems = valueSets.Satisfying(
                writer.PlainConstraints.Select(constraint => constraint.ItemAt(at))
            );
            compareSubschema(reader.ItemAt(at), writtenItems, at < prefixLength ? $"{path}[{at}]" : $"{path}[]");
        }

        if (reader.Contains is { } contains)
            CompareContains(reader, contains, writer, path);
    }

    private void CompareContains(JsonShape reader, JsonShape contains, WriterValueSet writer, string path)
    {
        // For minContains, every item that matches the writer's `contains` must also match the reader's. For
        // maxContains, every item that matches the reader's must also match the writer's.
        var min = reader.MinCount("Contains");
        var max = reader.MaxCount("Contains");
        var constraintsWithContains = writer.PlainConstraints.FindAll(constraint => constraint.Contains is not null);
        var hasEnough =
            min == 0
            || constraintsWithContains.Exists(constraint =>
                constraint.MinCount("Contains") >= min && Accepts(contains, valueSets.Satisfying(constraint.Contains!))
            );
        var hasFewEnough =
            writer.MaxCount("Items") <= max
            || constraintsWithContains.Exists(constraint =>
                constraint.MaxCount("Contains") <= max && Accepts(constraint.Contains!, valueSets.Satisfying(contains))
            );
        Require(hasEnough && hasFewEnough, "CONTAINS_NARROWED", path, "'contains' may be stricter");
    }

    private void CompareObjects(JsonShape reader, WriterValueSet writer, string path)
    {
        CompareCounts(reader, writer, "Properties", path);
        foreach (var name in reader.Required.Except(writer.Required))
            Fail("REQUIRED_ATTRIBUTE_ADDED", $"{path}.{name}", "the property is required");
        var properties = new PropertyCompatibility(this, comparison, valueSets, compareSubschema);
        properties.CompareListed(reader, writer, path);
        if (comparison.HasTrialFailed)
            return;
        properties.CompareUnlisted(reader, writer, path);
        CompareDependencies(reader, writer, path);
        ComparePropertyNames(reader, writer, path);
    }

    /// <summary>
    /// Checks the reader's dependencies. A dependency is a schema that an object must satisfy if it has a certain
    /// property.
    /// </summary>
    private void CompareDependencies(JsonShape reader, WriterValueSet writer, string path)
    {
        var anObject = JsonShape.OfTypes(JsonTypes.Object);
        foreach (var (name, readerDependency) in reader.Dependencies)
        {
            var writerDependency = valueSets.Satisfying(
                writer
                    .PlainConstraints.Select(constraint => constraint.Dependencies.GetValueOrDefault(name, anObject))
                    .Append(anObject)
            );
            // It holds if the writer's own dependency implies it, if all written objects satisfy it, or if the writer
            // forbids the property.
            var holds =
                Accepts(readerDependency, writerDependency)
                || Accepts(readerDependency, writer)
                || ForbidsProperty(writer, name);
            Require(holds, "DEPENDENCY_ADDED", $"{path}.{name}", "the property has this dependency");
        }
    }

    private void ComparePropertyNames(JsonShape reader, WriterValueSet writer, string path)
    {
        if (reader.PropertyNames is not { } names)
            return;
        var writtenNames = writer
            .PlainConstraints.Select(constraint => constraint.PropertyNames ?? JsonShape.Any)
            .Append(JsonShape.OfTypes(JsonTypes.String));
        compareSubschema(names, valueSets.Satisfying(writtenNames), $"{path}.propertyNames");
    }

    /// <summary>Compares a pair of count keywords, such as `minItems` and `maxItems` for the suffix "Items".</summary>
    private void CompareCounts(JsonShape reader, WriterValueSet writer, string keywordSuffix, string path)
    {
        if (reader.Bounds.Count == 0)
            return;
        if (reader.MinCount(keywordSuffix) > writer.MinCount(keywordSuffix))
            FailBound(reader, writer, "min" + keywordSuffix, path);
        if (reader.MaxCount(keywordSuffix) < writer.MaxCount(keywordSuffix))
            FailBound(reader, writer, "max" + keywordSuffix, path);
    }

    /// <summary>Reports a bound that is stricter in the reader, with a code such as MAX_LENGTH_DECREASED.</summary>
    private void FailBound(JsonShape reader, WriterValueSet writer, string name, string path)
    {
        // For example, maxLength becomes MAX_LENGTH.
        var code = string.Concat(
            name.Select(letter => char.IsUpper(letter) ? $"_{letter}" : $"{char.ToUpperInvariant(letter)}")
        );
        string change;
        if (!writer.Bounds(name).Any())
            change = "ADDED";
        else if (code.Contains("MAX", StringComparison.Ordinal))
            change = "DECREASED";
        else
            change = name == "multipleOf" ? "CHANGED" : "INCREASED";
        Fail($"{code}_{change}", path, $"{name} is {SchemaException.Excerpt($"{reader.Bounds[name]}")}");
    }

    /// <summary>The two keywords for one end of a range of numbers.</summary>
    private sealed record RangeEnd(string Inclusive, string Exclusive, bool IsUpper)
    {
        /// <summary>Whether the values have a bound at this end that is at least as strict as the limit.</summary>
        public bool IsImpliedBy(WriterValueSet values, JsonNumber limit, bool isExclusive)
        {
            // A bound that equals the limit suffices, unless the bound allows that number and the limit does not.
            return values.Bounds(Exclusive).Any(bound => IsTighter(bound) || bound.CompareTo(limit) == 0)
                || values.Bounds(Inclusive).Any(bound => IsTighter(bound) || (bound == limit && !isExclusive));

            bool IsTighter(JsonNumber bound) => IsUpper ? bound.CompareTo(limit) < 0 : bound.CompareTo(limit) > 0;
        }
    }
}
