using System.Globalization;
using System.Text;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Avro;

/// <summary>
/// Writes a schema with its attributes in a fixed order, so that every client's spelling of it gets the same ID.
/// </summary>
/// <remarks>
/// Unlike the Parsing Canonical Form of the specification, it keeps defaults, documentation and logical types. A named
/// type (a record, an enum or a `fixed`) is defined in full at its first use, and later uses give only its name.
/// </remarks>
/// <param name="defined">
/// The named types to write in full at their first use. Other named types come from referenced schemas and are written
/// by name. If null, all named types are written in full.
/// </param>
/// <param name="normalize">Sorts custom attributes and aliases.</param>
internal sealed class AvroPrinter(IEnumerable<AvroType>? defined, bool normalize)
{
    /// <summary>Apache Avro for Java drops these attributes from the types for which they mean nothing.</summary>
    private static readonly string[] _reservedAttributes =
    [
        "type",
        "name",
        "namespace",
        "doc",
        "aliases",
        "fields",
        "symbols",
        "size",
        "items",
        "values",
    ];

    private readonly StringBuilder _output = new();
    private readonly HashSet<AvroType>? _typesToDefine = defined?.ToHashSet();
    private readonly HashSet<string> _namesAlreadyDefined = [];
    private int _depth;

    /// <summary>
    /// Whether the text is used to look up an already registered schema. Such text omits what client libraries do not
    /// preserve when they rewrite a schema: meaningless attributes and the formatting of numbers.
    /// </summary>
    public bool IsForLookup { get; init; }

    public string Print(AvroType root)
    {
        Write(root, enclosingNamespace: "");
        return _output.ToString();
    }

    private void Write(AvroType type, string enclosingNamespace)
    {
        // Writing referenced types in full can nest deeper than any single schema does.
        _depth++;
        if (_depth > 2 * SchemaLimits.JsonDepthMax)
            throw new SchemaException("The types of the references are nested too deeply.");
        if (type.Kind == "union")
            _output.AppendList('[', type.Branches, ']', branch => Write(branch, enclosingNamespace));
        else if (type.Name is not null)
            WriteDefinitionOrName(type, enclosingNamespace);
        else if (IsBare(type))
            _output.AppendQuoted(type.Kind);
        else
            WriteUnnamed(type, enclosingNamespace);
        _depth--;
    }

    private void WriteDefinitionOrName(AvroType type, string enclosingNamespace)
    {
        var isFromReference = _typesToDefine is not null && !_typesToDefine.Contains(type);
        if (isFromReference || _namesAlreadyDefined.Contains(type.FullName))
        {
            _output.AppendQuoted(type.Namespace == enclosingNamespace ? type.Name! : type.FullName);
            return;
        }

        _namesAlreadyDefined.Add(type.FullName);
        WriteNamed(type, enclosingNamespace);
    }

    /// <summary>
    /// Whether the type can be written as just its name, such as `"int"`, because it has no attributes to keep.
    /// </summary>
    private bool IsBare(AvroType type)
    {
        var hasOnlyTypeName = type.Json.ValueKind == JsonValueKind.String || type.Json.GetPropertyCount() == 1;
        if (hasOnlyTypeName)
            return true;

        // For a lookup, the reserved attributes of a primitive type are dropped, which may leave none.
        var isPrimitive = type.Items is null;
        return IsForLookup
            && isPrimitive
            && type.Json.EnumerateObject().All(member => _reservedAttributes.Contains(member.Name));
    }

    /// <summary>Writes an array, a map, or a primitive type that has attributes.</summary>
    private void WriteUnnamed(AvroType type, string enclosingNamespace)
    {
        _output.Append("{\"type\":").AppendQuoted(type.Kind);
        string[] writtenAttributes = ["type"];
        if (type.Items is not null)
        {
            var itemsKey = type.Kind == "array" ? "items" : "values";
            WriteKey(itemsKey);
            Write(type.Items, enclosingNamespace);
            writtenAttributes = ["type", itemsKey];
        }

        WriteOtherAttributesAndClose(type.Json, aliases: [], IsForLookup ? _reservedAttributes : writtenAttributes);
    }

    private void WriteNamed(AvroType type, string enclosingNamespace)
    {
        _output.Append("{\"type\":").AppendQuoted(type.Kind);
        WriteKey("name").AppendQuoted(type.Name!);
        if (type.Namespace != enclosingNamespace)
            WriteKey("namespace").AppendQuoted(type.Namespace);
        CopyAttribute(type.Json, "doc");
        var contentKey = type.Kind switch
        {
            "record" or "error" => "fields",
            "enum" => "symbols",
            _ => "size",
        };
        if (type.IsRecord)
            WriteKey(contentKey).AppendList('[', type.Fields, ']', field => WriteField(field, type.Namespace));
        else
            CopyAttribute(type.Json, contentKey);
        var aliases = type.Aliases.ConvertAll(alias => RelativeName(alias, type.Namespace));
        WriteOtherAttributesAndClose(
            type.Json,
            aliases,
            IsForLookup ? _reservedAttributes : ["type", "name", "namespace", "doc", "aliases", contentKey]
        );
    }

    /// <summary>Shortens an alias's full name for use inside a namespace: `a.b.Old` becomes `Old` in `a.b`.</summary>
    private static string RelativeName(string alias, string typeNamespace)
    {
        var prefix = typeNamespace + ".";
        var isInSameNamespace =
            alias.LastIndexOf('.') + 1 == prefix.Length && alias.StartsWith(prefix, StringComparison.Ordinal);
        if (isInSameNamespace)
            return alias[prefix.Length..];

        // An alias without a namespace needs a leading dot, or it would be read as part of the type's namespace.
        var needsLeadingDot = typeNamespace.Length > 0 && !alias.Contains('.', StringComparison.Ordinal);
        return needsLeadingDot ? "." + alias : alias;
    }

    private void WriteField(AvroField field, string enclosingNamespace)
    {
        _output.Append("{\"name\":").AppendQuoted(field.Name);
        WriteKey("type");
        Write(field.Type, enclosingNamespace);
        CopyAttribute(field.Json, "doc");
        if (field.Default is { } value)
            WriteDefault(value);
        var direction = field.Json.TryGetProperty("order", out var order)
            ? order.GetString()?.ToLowerInvariant()
            : null;
        if (direction is not (null or "ascending"))
            WriteKey("order").AppendQuoted(direction);
        // A field's aliases come before its custom attributes, whereas a named type's come last.
        WriteAliases(field.Aliases);
        WriteOtherAttributesAndClose(
            field.Json,
            aliases: [],
            skippedAttributes: ["name", "type", "doc", "default", "order", "aliases"]
        );
    }

    private void WriteDefault(JsonElement value)
    {
        // For a lookup, a fraction is printed in one fixed way, so that 1.50 equals 1.5.
        var isFraction = value.ValueKind == JsonValueKind.Number && !value.TryGetInt64(out _);
        if (IsForLookup && isFraction && value.TryGetDouble(out var real))
            WriteKey("default").Append(real.ToString(CultureInfo.InvariantCulture));
        else
            WriteKey("default").AppendJson(value, normalize);
    }

    /// <summary>Writes the attributes that were not written yet and the aliases, and closes the object.</summary>
    private void WriteOtherAttributesAndClose(JsonElement json, List<string> aliases, params string[] skippedAttributes)
    {
        foreach (var member in CompactJson.Members(json, normalize))
        {
            if (!skippedAttributes.Contains(member.Name))
                WriteKey(member.Name).AppendJson(member.Value, normalize);
        }

        WriteAliases(aliases);
        _output.Append('}');
    }

    private void WriteAliases(IReadOnlyList<string> aliases)
    {
        if (aliases.Count == 0)
            return;
        IEnumerable<string> ordered = normalize ? aliases.Order(StringComparer.Ordinal) : aliases;
        WriteKey("aliases").AppendList('[', ordered, ']', alias => _output.AppendQuoted(alias));
    }

    private void CopyAttribute(JsonElement json, string name)
    {
        if (json.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null)
            WriteKey(name).AppendJson(value, normalize);
    }

    /// <summary>Writes a comma and a key, so it cannot be used for an object's first member.</summary>
    private StringBuilder WriteKey(string name) => _output.Append(',').AppendQuoted(name).Append(':');
}
