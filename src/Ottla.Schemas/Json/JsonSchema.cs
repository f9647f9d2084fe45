using System.Text;
using System.Text.Json;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Json;

/// <summary>A JSON Schema of draft 4, 6, 7, 2019-09 or 2020-12.</summary>
internal sealed class JsonSchema : Schema
{
    private readonly JsonSource _source;
    private readonly JsonSchemaParser _parser;
    private readonly JsonShape _root;
    private readonly IReadOnlyDictionary<string, JsonSchema> _references;

    /// <param name="text">The schema.</param>
    /// <param name="references">By the name that a `$ref` uses.</param>
    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public JsonSchema(string text, IReadOnlyDictionary<string, JsonSchema> references)
    {
        _source = new JsonSource("JSON", text);
        _parser = new JsonSchemaParser(
            _source,
            references.ToDictionary(entry => entry.Key, entry => entry.Value._parser)
        );
        _root = _parser.Parse();
        _references = references;
    }

    public override string Format => JsonFormat;

    public override IReadOnlyList<string> RecordNames =>
        JsonSchemaParser.StringMember(_source.Root, "title") is { } title ? [title] : [];

    public override IEnumerable<string> FieldNames
    {
        get
        {
            // The properties under the root's `allOf` and `$ref` count too. WriterValueSetCache, a part of the
            // compatibility check, flattens those into a list of subschemas (PlainConstraints).
            var interpretation = new KeywordInterpretation(skipsIgnoredKeywords: false);
            var stepCounter = new Comparison("", "");
            var valueSets = new WriterValueSetCache(interpretation, stepCounter);
            return valueSets.Satisfying(_root).PlainConstraints.SelectMany(shape => shape.Properties.Keys);
        }
    }

    /// <summary>
    /// Whether a dynamic anchor is defined more than once. A dynamic reference's target then depends on the path to it,
    /// which the parsed form cannot express.
    /// </summary>
    private bool HasRepeatedDynamicAnchor =>
        _references
            .Values.Append(this)
            .Distinct()
            .SelectMany(schema => schema._parser.DynamicAnchors)
            .CountBy(name => name)
            .Any(anchor => anchor.Value > 1);

    public override void Validate()
    {
        foreach (var (pattern, json) in _parser.Patterns)
        {
            if (pattern.IsInvalid)
                throw _source.Error(json, $"'{SchemaException.Excerpt(pattern.Text)}' is not a regular expression");
        }
    }

    public override string ToText(bool normalize = false) => CompactJson.Of(_source.Root, normalize);

    /// <summary>The payload is JSON already. It is not validated against the schema.</summary>
    public override ReadOnlyMemory<byte> ToJson(ReadOnlySpan<byte> payload, bool isRegistered) =>
        CompactJson.IsJson(payload, new() { MaxDepth = SchemaLimits.ValueDepthMax })
            ? payload.ToArray()
            : throw new InvalidDataException("The value is not JSON.");

    private protected override void Compare(Schema writer, Comparison comparison)
    {
        var writerSchema = (JsonSchema)writer;
        if (WhyNotComparable(writerSchema) is { } why)
        {
            comparison.Report("COMPATIBILITY_UNKNOWN", "$", why);
            return;
        }

        try
        {
            // Validators differ in whether they apply keywords that a schema's draft ignores, such as the siblings of
            // `$ref` in draft 7. The first comparison applies them. If it meets any, the schemas must also be
            // compatible without them.
            var interpretation = new KeywordInterpretation(skipsIgnoredKeywords: false);
            new JsonCompatibility(comparison, interpretation).Compare(_root, writerSchema._root);
            if (!interpretation.HasSeenIgnoredKeywords || comparison.Reasons.Count > 0)
                return;
            var secondComparison = new Comparison(
                comparison.ReaderLabel,
                $"{comparison.WriterLabel} (without the keywords that its draft ignores)"
            );
            var withoutIgnoredKeywords = new KeywordInterpretation(skipsIgnoredKeywords: true);
            new JsonCompatibility(secondComparison, withoutIgnoredKeywords).Compare(_root, writerSchema._root);
            comparison.Reasons.AddRange(secondComparison.Reasons);
        }
        catch (InvalidDataException failure)
        {
            throw new SchemaException($"The schemas cannot be compared. {failure.Message}");
        }
    }

    private protected override byte[] Encode(JsonElement value)
    {
        var validator = new JsonValidator(
            new KeywordInterpretation(skipsIgnoredKeywords: false),
            JsonValues.StepLimitFor(value)
        );
        var problem = validator.FindProblem(_root, value);
        if (validator.UnsupportedPattern is { } pattern)
            problem = $"The pattern {SchemaException.Excerpt(pattern.Text)} cannot be evaluated.";
        return problem is null
            ? Encoding.UTF8.GetBytes(CompactJson.Of(value))
            : throw new InvalidDataException(problem);
    }

    private string? WhyNotComparable(JsonSchema writer)
    {
        if (writer._parser.Draft.CustomUrl != _parser.Draft.CustomUrl)
            return "$schema differs and names a custom meta-schema, which can change the meaning of any keyword";
        var hasRepeatedAnchor = HasRepeatedDynamicAnchor || writer.HasRepeatedDynamicAnchor;
        if (hasRepeatedAnchor && TextWithoutDescriptions() != writer.TextWithoutDescriptions())
            return "a dynamic anchor is defined more than once, so only titles and descriptions can change";

        return null;
    }

    /// <summary>
    /// Returns a canonical text of the schema without titles, descriptions and comments, followed by its references. It
    /// is only compared for equality, and is not valid JSON.
    /// </summary>
    private string TextWithoutDescriptions()
    {
        var text = new StringBuilder();
        Append(_source.Root);
        foreach (var (name, schema) in _references.OrderBy(entry => entry.Key, StringComparer.Ordinal))
            text.AppendQuoted(name).Append(schema.ToText(normalize: true));
        return text.ToString();

        void Append(JsonElement json)
        {
            if (json.ValueKind == JsonValueKind.Array)
                text.AppendList('[', json.EnumerateArray(), ']', Append);
            else if (json.ValueKind != JsonValueKind.Object)
                text.AppendJson(json, sortsKeys: true);
            else
                text.AppendList(
                    '{',
                    CompactJson.Members(json, sortsKeys: true).Where(member => !IsDescription(member)),
                    '}',
                    AppendMember
                );
        }

        void AppendMember(JsonProperty member)
        {
            text.AppendQuoted(member.Name);
            // These hold data, in which a member named "title" is not a description.
            if (member.Name is "const" or "enum")
                text.AppendJson(member.Value, sortsKeys: true);
            else
                Append(member.Value);
        }

        static bool IsDescription(JsonProperty member) =>
            member is { Name: "title" or "description" or "$comment", Value.ValueKind: JsonValueKind.String };
    }
}
