using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Avro;

/// <summary>Parses and validates one Avro schema (specification 1.12).</summary>
/// <remarks>
/// Defaults and namespaces are not checked here, because schemas that are already stored must still parse if these are
/// invalid. <see cref="AvroValidator"/> checks them for new schemas.
/// </remarks>
/// <param name="source">The schema.</param>
/// <param name="imported">The named types of its references.</param>
internal sealed class AvroParser(JsonSource source, Dictionary<string, AvroType> imported)
{
    /// <summary>All schemas share these, which saves memory and lets a comparison skip most fields.</summary>
    private static readonly Dictionary<string, AvroType> _primitives = "null boolean int long float double bytes string"
        .Split(' ')
        .ToDictionary(name => name, name => new AvroType(name, JsonElement.Parse($"\"{name}\"")));

    /// <summary>The named types that this schema defines.</summary>
    public Dictionary<string, AvroType> DefinedTypes { get; } = [];

    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public AvroType Parse() => Read(source.Root, enclosingNamespace: "");

    public static bool IsValidName(string name) =>
        name.Length > 0 && !char.IsDigit(name[0]) && name.All(letter => char.IsLetterOrDigit(letter) || letter == '_');

    private AvroType Read(JsonElement json, string enclosingNamespace)
    {
        if (json.ValueKind == JsonValueKind.String)
            return ResolveTypeName(json, json.GetString()!, enclosingNamespace);
        if (json.ValueKind == JsonValueKind.Array)
            return ReadUnion(json, enclosingNamespace);
        if (json.ValueKind != JsonValueKind.Object)
            throw source.Error(json, "a type must be a name, an object or an array");
        var kind = RequiredAttribute(json, "type");

        // The attribute can hold a whole schema, as in {"type": ["null", "int"]}.
        if (kind.ValueKind != JsonValueKind.String)
            return Read(kind, enclosingNamespace);

        var type = new AvroType(kind.GetString()!, json);
        // A named type is defined before its fields are read, so that they can refer to it.
        if (type.IsRecord || type.Kind is "enum" or "fixed")
            Define(type, enclosingNamespace);
        switch (type.Kind)
        {
            case "record" or "error":
                ReadFields(type);
                break;
            case "enum":
                ReadSymbols(type);
                break;
            case "fixed":
                type.Size = ReadFixedSize(json);
                break;
            case "array" or "map":
                type.Items = Read(RequiredAttribute(json, type.Kind == "map" ? "values" : "items"), enclosingNamespace);
                break;
            case var name when !IsPrimitive(name):
                // The object only refers to a named type, as in {"type": "com.example.User"}.
                return ResolveTypeName(kind, name, enclosingNamespace);
        }

        type.Logical = AvroLogicalType.Of(json, type.Kind, type.Size);
        return type;
    }

    private int ReadFixedSize(JsonElement json)
    {
        var size = RequiredAttribute(json, "size", JsonValueKind.Number);
        if (!size.TryGetInt32(out var bytes) || bytes < 0)
            throw source.Error(size, "the size must be a non-negative integer");
        return bytes;
    }

    private AvroType ReadUnion(JsonElement json, string enclosingNamespace)
    {
        var union = new AvroType("union", json);
        var names = new HashSet<string>();
        foreach (var item in json.EnumerateArray())
        {
            var branch = Read(item, enclosingNamespace);
            if (branch.Kind == "union")
                throw source.Error(item, "a union cannot directly contain another union");
            if (!names.Add(branch.FullName))
                throw source.Error(item, $"the union contains {branch.FullName} twice");
            union.Branches.Add(branch);
        }

        return union;
    }

    /// <summary>Sets the name, namespace and aliases of a named type, and adds it to the defined types.</summary>
    private void Define(AvroType type, string enclosingNamespace)
    {
        var name = RequiredAttribute(type.Json, "name", JsonValueKind.String);
        if (OptionalAttribute(type.Json, "namespace", JsonValueKind.String) is { } ownNamespace)
            enclosingNamespace = ownNamespace.GetString()!;
        var fullName = Qualify(name.GetString()!, enclosingNamespace);
        var dot = fullName.LastIndexOf('.');
        type.Name = RequireValidName(name, fullName[(dot + 1)..]);
        type.Namespace = dot < 0 ? "" : fullName[..dot];
        if (IsPrimitive(type.FullName))
            throw source.Error(name, $"{type.Name} is the name of a primitive type");
        if (!DefinedTypes.TryAdd(type.FullName, type))
            throw source.Error(name, $"the type {type.FullName} is defined twice");
        type.Aliases = ReadStrings(OptionalAttribute(type.Json, "aliases", JsonValueKind.Array))
            .ConvertAll(alias => Qualify(alias, type.Namespace));
    }

    private void ReadFields(AvroType record)
    {
        var names = new HashSet<string>();
        foreach (var field in RequiredAttribute(record.Json, "fields", JsonValueKind.Array).EnumerateArray())
        {
            if (field.ValueKind != JsonValueKind.Object)
                throw source.Error(field, "a field must be an object");
            var json = RequiredAttribute(field, "name", JsonValueKind.String);
            var name = RequireValidName(json, json.GetString()!);
            if (!names.Add(name))
                throw source.Error(json, $"the record {record.FullName} has two fields named {name}");
            RequireValidSortOrder(field);
            var aliases = ReadStrings(OptionalAttribute(field, "aliases", JsonValueKind.Array)).ToArray();
            var fieldType = Read(RequiredAttribute(field, "type"), record.Namespace);
            record.Fields.Add(new AvroField(name, fieldType, aliases, field));
        }
    }

    private void RequireValidSortOrder(JsonElement field)
    {
        if (OptionalAttribute(field, "order", JsonValueKind.String) is not { } order)
            return;
        if (order.GetString()!.ToUpperInvariant() is not ("ASCENDING" or "DESCENDING" or "IGNORE"))
            throw source.Error(order, "the order must be ascending, descending or ignore");
    }

    private void ReadSymbols(AvroType type)
    {
        var json = RequiredAttribute(type.Json, "symbols", JsonValueKind.Array);
        type.Symbols = ReadStrings(json);
        var symbols = new HashSet<string>();
        foreach (var symbol in json.EnumerateArray())
        {
            if (!symbols.Add(RequireValidName(symbol, symbol.GetString()!)))
                throw source.Error(symbol, $"the enum {type.FullName} has the symbol {symbol} twice");
        }

        if (
            OptionalAttribute(type.Json, "default", JsonValueKind.String) is { } fallback
            && !symbols.Contains(fallback.GetString()!)
        )
            throw source.Error(fallback, $"the default is not a symbol of the enum {type.FullName}");
    }

    private AvroType ResolveTypeName(JsonElement json, string name, string enclosingNamespace) =>
        _primitives.GetValueOrDefault(name)
        ?? FindNamed(Qualify(name, enclosingNamespace))
        ?? FindNamed(name)
        ?? throw source.Error(json, $"unknown type {SchemaException.Excerpt(name)}");

    private AvroType? FindNamed(string fullName) =>
        DefinedTypes.GetValueOrDefault(fullName) ?? imported.GetValueOrDefault(fullName);

    private string RequireValidName(JsonElement json, string name) =>
        IsValidName(name)
            ? name
            : throw source.Error(
                json,
                $"the name '{SchemaException.Excerpt(name)}' must consist of letters, digits and underscores, and not start with a digit"
            );

    private List<string> ReadStrings(JsonElement? array)
    {
        List<string> strings = [];
        if (array is null)
            return strings;

        foreach (var item in array.Value.EnumerateArray())
        {
            if (item.ValueKind != JsonValueKind.String)
                throw source.Error(item, "expected a string");

            strings.Add(item.GetString()!);
        }

        return strings;
    }

    private JsonElement RequiredAttribute(JsonElement json, string name, JsonValueKind? kind = null) =>
        OptionalAttribute(json, name, kind) ?? throw source.Error(json, $"the attribute '{name}' is missing");

    private JsonElement? OptionalAttribute(JsonElement json, string name, JsonValueKind? kind)
    {
        if (!json.TryGetProperty(name, out var value) || value.ValueKind == JsonValueKind.Null)
            return null;
        return kind is null || value.ValueKind == kind
            ? value
            : throw source.Error(value, $"'{name}' must be a JSON {$"{kind}".ToLowerInvariant()}");
    }

    private static bool IsPrimitive(string name) => _primitives.ContainsKey(name);

    /// <summary>
    /// Returns a full name. A name with a dot is already complete, and a leading dot means that it has no namespace.
    /// </summary>
    private static string Qualify(string name, string enclosingNamespace) =>
        enclosingNamespace.Length == 0 || name.Contains('.', StringComparison.Ordinal)
            ? name.TrimStart('.')
            : $"{enclosingNamespace}.{name}";
}
