using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// The part of the JSON Schema compatibility check that proves that the reader's schema accepts each property value
/// that the writer's schema allows. A shape is a parsed schema or subschema.
/// </summary>
/// <remarks>
/// <para>
/// JSON Schema has three kinds of properties. A listed one is named in `properties`. The subschemas in
/// `patternProperties` apply to the names that match their patterns. `additionalProperties` applies to all other names.
/// If it is false, the content model is "closed", and otherwise "open".
/// </para>
/// <para>
/// To find the values that the writer allows for a property, the check must know which of the writer's patterns match
/// its name. That cannot always be decided, so a <c>Func&lt;JsonPattern, bool?&gt;</c> returns true, false, or null for
/// unknown.
/// </para>
/// </remarks>
internal sealed class PropertyCompatibility(
    KeywordCompatibility keywords,
    Comparison comparison,
    WriterValueSetCache valueSets,
    Action<JsonShape, WriterValueSet, string> compareSubschema
)
{
    // The comparison's work is limited to a number of steps. These operations are so cheap that several make one step.
    private const int PropertiesPerStep = 16;
    private const int ConstraintsPerStep = 8;

    /// <summary>Compares the properties that the reader or the writer names in `properties`.</summary>
    public void CompareListed(JsonShape reader, WriterValueSet writer, string path)
    {
        var simpleWriter = FindSimpleWriterShape(reader, writer);
        var writerOnlyNames = writer
            .PlainConstraints.SelectMany(constraint => constraint.Properties.Keys)
            .Where(name => !reader.Properties.ContainsKey(name));
        comparison.CountSteps(
            writer.PlainConstraints.Append(reader).Sum(shape => shape.Properties.Count) / PropertiesPerStep
        );
        foreach (var (name, shape) in reader.Properties)
        {
            var isTrivial = simpleWriter is not null && IsSameOrForbidden(simpleWriter, name, shape);
            if (!isTrivial)
                CompareProperty(reader, writer, name, path);
        }

        foreach (var name in writerOnlyNames.Distinct())
            CompareProperty(reader, writer, name, path);
    }

    /// <summary>
    /// A shortcut for the common cases: both sides share one shape for the property, or the writer forbids it.
    /// </summary>
    private static bool IsSameOrForbidden(JsonShape writer, string name, JsonShape readerShape)
    {
        var writerShape = writer.Properties.GetValueOrDefault(name) ?? writer.AdditionalProperties;
        return writerShape == readerShape || writerShape == JsonShape.False;
    }

    /// <summary>
    /// The writer's shape, if it has only one and neither side has `patternProperties`; otherwise null. Then exactly
    /// one subschema on each side applies to a property, so the two can be compared by identity.
    /// </summary>
    private static JsonShape? FindSimpleWriterShape(JsonShape reader, WriterValueSet writer)
    {
        if (writer.PlainConstraints is not [var only])
            return null;
        var hasPatterns = only.PatternProperties.Count > 0 || reader.PatternProperties.Count > 0;
        return hasPatterns ? null : only;
    }

    /// <summary>
    /// Compares one property with each of the reader's subschemas that may apply to it. If a pattern cannot be
    /// evaluated for the name, the property is compared both as matching the pattern and as an additional property.
    /// </summary>
    private void CompareProperty(JsonShape reader, WriterValueSet writer, string name, string parent)
    {
        if (comparison.HasTrialFailed)
            return;
        comparison.CountSteps(
            1 + reader.PatternProperties.Count + (writer.PlainConstraints.Count / ConstraintsPerStep)
        );
        var path = $"{parent}.{name}";
        var isAdditional = !reader.Properties.TryGetValue(name, out var listedShape);
        if (listedShape is not null)
            ComparePropertyWith(listedShape, writer, name, path, assumeMatch: _ => null);

        foreach (var (pattern, shape) in reader.PatternProperties)
        {
            // Null means that the pattern cannot be evaluated.
            var isMatch = pattern.Matches(name);
            if (isMatch == true)
                isAdditional = false;
            if (isMatch != false)
                ComparePropertyWith(shape, writer, name, path, writerPattern => writerPattern.Includes(pattern));
        }

        if (isAdditional && reader.AdditionalProperties is { } others)
            ComparePropertyWith(others, writer, name, path, writerPattern => MatchesAdditional(reader, writerPattern));
    }

    /// <summary>Checks that one subschema of the reader accepts the writer's values for a property.</summary>
    /// <param name="assumeMatch">
    /// Infers whether a writer's pattern matches the name, if the pattern cannot be evaluated. For example, a name that
    /// matches a reader's pattern also matches any pattern that includes that one. Null means unknown.
    /// </param>
    private void ComparePropertyWith(
        JsonShape readerShape,
        WriterValueSet writer,
        string name,
        string path,
        Func<JsonPattern, bool?> assumeMatch
    )
    {
        var written = valueSets.OfProperty(writer, name, pattern => pattern.Matches(name) ?? assumeMatch(pattern));
        var isListedByWriter = writer.PlainConstraints.Exists(constraint => constraint.Properties.ContainsKey(name));
        var writerAllowsAnyValue = written.Constraints is [] && !isListedByWriter;
        if (writerAllowsAnyValue && !keywords.Accepts(readerShape, written))
        {
            comparison.Report(
                "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                path,
                $"{comparison.ReaderLabel} restricts the property, "
                    + $"but {comparison.WriterLabel} allows any value for it, as it lacks \"additionalProperties\": false"
            );
        }
        else if (readerShape.IsFalse)
        {
            keywords.Require(
                keywords.Accepts(readerShape, written),
                "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                path,
                "the property is invalid"
            );
        }
        else
        {
            compareSubschema(readerShape, written, path);
        }
    }

    /// <summary>
    /// Whether a writer's pattern matches a name that is additional for the reader. Such a name matches none of the
    /// reader's patterns, so it cannot match a pattern that one of them includes. Otherwise the result is unknown.
    /// </summary>
    private static bool? MatchesAdditional(JsonShape reader, JsonPattern pattern) =>
        reader.PatternProperties.Exists(entry => entry.Pattern.IsKnownToInclude(pattern)) ? false : null;

    /// <summary>Checks the reader's `patternProperties` and `additionalProperties`.</summary>
    public void CompareUnlisted(JsonShape reader, WriterValueSet writer, string path)
    {
        foreach (var (pattern, shape) in reader.PatternProperties)
        {
            var matchingValues = ValuesOfUnlistedProperties(writer, writerPattern => writerPattern.Includes(pattern));
            compareSubschema(shape, matchingValues, $"{path}./{pattern.Text}/");
        }

        if (reader.AdditionalProperties is not { } others)
            return;
        var written = ValuesOfUnlistedProperties(writer, writerPattern => MatchesAdditional(reader, writerPattern));

        // A closed content model has its own error code.
        if (others.IsFalse)
            keywords.Require(
                keywords.Accepts(others, written),
                "ADDITIONAL_PROPERTIES_REMOVED",
                path,
                "additional properties are invalid"
            );
        else
            compareSubschema(others, written, $"{path}.*");
    }

    private WriterValueSet ValuesOfUnlistedProperties(WriterValueSet writer, Func<JsonPattern, bool?> matches) =>
        valueSets.OfProperty(writer, name: null, matches);
}
