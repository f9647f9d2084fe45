using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Converts Protobuf options between their syntax in a .proto file, such as `[deprecated = true]`, and the binary
/// options messages of a descriptor, such as FieldOptions.
/// </summary>
/// <remarks>
/// <para>
/// A descriptor is the compiled form of a .proto file. In it, each built-in option is a field of an options message. A
/// custom option is an extension of that message: a field that a schema adds to it from outside. An extension's name
/// is written as `(my.ext)` where it names an option, and as `[my.ext]` inside a value.
/// </para>
/// <para>
/// Both directions use JSON as an intermediate form, so that they can reuse <see cref="ProtobufEncoder"/> and
/// <see cref="ProtobufDecoder"/>. A custom option is omitted unless `symbols` has the extension that defines it,
/// because only that definition maps its name to its field number.
/// </para>
/// </remarks>
internal sealed class ProtoOptionCodec(ProtoSymbols symbols)
{
    private readonly Dictionary<ProtoMessage, ProtoMessage> _copiesWithExtensions = [];
    private readonly ILookup<string, ProtoField> _extensionsByExtendee = symbols.Extensions.ToLookup(field =>
        field.Extendee!.Target!.FullName
    );

    /// <param name="kind">Such as `Field` for `google.protobuf.FieldOptions`.</param>
    public static ProtoMessage BuiltInOptionsType(string kind) =>
        (ProtoMessage)BuiltInImports.Files[BuiltInImports.DescriptorPath].Symbols[$"google.protobuf.{kind}Options"];

    /// <param name="kind">Such as `Field` for `google.protobuf.FieldOptions`.</param>
    /// <param name="bytes">The options message.</param>
    public List<ProtoOption> Decode(string kind, ReadOnlySpan<byte> bytes)
    {
        List<ProtoOption> options = [];
        if (bytes.IsEmpty)
            return options;
        var type = OptionsTypeWithExtensions(kind);
        var json = new ProtobufDecoder(addsDefaults: false).Decode(type, bytes);
        foreach (var (field, value) in ToValue(type, json).Parts)
        {
            var name = AsOptionName(field);
            // In a .proto file, each feature and each item of a repeated option is written as a separate option.
            if (name == "features")
                options.AddRange(
                    value.Parts.Select(part => part with { Name = $"features.{AsOptionName(part.Name)}" })
                );
            else if (value.Kind == ProtoValueKind.List)
                options.AddRange(value.Parts.Select(item => item with { Name = name }));
            else
                options.Add(new ProtoOption(name, value));
        }

        return options;
    }

    /// <summary>
    /// Encodes options as a binary options message. Options that are unknown, too deeply nested or of the wrong type
    /// are omitted.
    /// </summary>
    /// <param name="scope">The full name of the package or type from which extension names are resolved.</param>
    public BinaryOutput Encode(string kind, List<ProtoOption> options, string scope)
    {
        var output = new BinaryOutput();
        foreach (var (name, given) in options)
        {
            var path = PathOf(name);
            if (path.Count > SchemaLimits.ProtobufDepthMax)
                continue;

            if (FieldOf(OptionsTypeWithExtensions(kind), path[0], scope) is not { } field)
                continue;
            // Turn `a.b.c = 1` into `a = { b: { c: 1 } }`.
            var value = given;
            for (var at = path.Count - 1; at > 0; at--)
                value = new ProtoValue(ProtoValueKind.Message, Text: "", Parts: [new ProtoOption(path[at], value)]);
            try
            {
                var encodedOption = new BinaryOutput();
                var json = JsonValues.ToUtf8(ToJson(field, [value], scope));
                ProtobufEncoder.WriteField(encodedOption, field, JsonElement.Parse(json.Span), name);
                output.WriteRaw(encodedOption.Written);
            }
            catch (Exception unfit) when (unfit is InvalidDataException or JsonException)
            {
                // Option values are not validated at registration. A value that does not fit its type cannot be
                // encoded, so the option is omitted.
            }
        }

        return output;
    }

    /// <summary>
    /// Converts `[my.ext]`, which names an extension inside a value, to `(my.ext)`, which names it as an option.
    /// </summary>
    private static string AsOptionName(string field) => field[0] == '[' ? $"({field[1..^1]})" : field;

    /// <summary>
    /// Splits an option's name into field names: `(my.ext).size` gives `[my.ext]` and `size`. After the split, the
    /// parts at odd positions are those that were in parentheses.
    /// </summary>
    private static List<string> PathOf(string option)
    {
        List<string> path = [];
        foreach (var (index, part) in option.Split('(', ')').Index())
        {
            var isExtensionName = index % 2 == 1;
            if (isExtensionName)
                path.Add($"[{part}]");
            else
                path.AddRange(part.Split('.', StringSplitOptions.RemoveEmptyEntries));
        }

        return path;
    }

    private ProtoField? FieldOf(ProtoMessage? type, string name, string scope)
    {
        // A name in brackets is an extension, which is resolved to its full name. A group goes by the name of its type.
        var isExtensionName = name.Length > 2 && name[0] == '[';
        if (isExtensionName)
            name = $"[{symbols.Find(name[1..^1], scope, found => found is ProtoField)?.FullName}]";
        return type?.Fields.Find(field => field.Name == name || (field.IsGroupEncoded && field.Message!.Name == name));
    }

    /// <summary>
    /// Returns a copy of the options message and of all types in it, in which each extension is an ordinary field named
    /// `[full.name]`. That lets the encoder and decoder handle custom options like built-in ones.
    /// </summary>
    private ProtoMessage OptionsTypeWithExtensions(string kind)
    {
        // CopyOf creates an empty copy and queues the original. This loop adds the fields later, so that recursive
        // types need no recursion.
        var unfilled = new Queue<ProtoMessage>();
        var root = CopyOf(BuiltInOptionsType(kind));
        while (unfilled.TryDequeue(out var original))
        {
            var copy = _copiesWithExtensions[original];
            foreach (var field in FieldsAndExtensionsOf(original))
            {
                var fieldCopy = new ProtoField
                {
                    Name = field.Extendee is null ? field.Name : $"[{field.FullName}]",
                    Number = field.Number,
                    Label = field.IsRepeated ? field.Label : null,
                    Oneof = field.Oneof,
                    IsPacked = field.IsPacked,
                    IsGroupEncoded = field.IsGroupEncoded,
                    Type = field.Message is { } inner
                        ? new ProtoTypeName(field.Type.Text) { Target = CopyOf(inner) }
                        : field.Type,
                };
                // If several fields have the same number, the first wins.
                if (copy.FieldsByNumber.TryAdd(fieldCopy.Number, fieldCopy))
                    copy.Fields.Add(fieldCopy);
            }
        }

        return root;

        ProtoMessage CopyOf(ProtoMessage original)
        {
            if (_copiesWithExtensions.TryGetValue(original, out var known))
                return known;
            unfilled.Enqueue(original);
            return _copiesWithExtensions[original] = new ProtoMessage { Name = original.Name };
        }
    }

    private IEnumerable<ProtoField> FieldsAndExtensionsOf(ProtoMessage type)
    {
        // Built-in options are sorted by field number. Their order ends up in the schema text that the registry stores,
        // so it must not depend on the declaration order in descriptor.proto.
        IEnumerable<ProtoField> ownFields = type.Fields;
        var isBuiltIn = type.File == BuiltInImports.Files[BuiltInImports.DescriptorPath];
        if (isBuiltIn)
            ownFields = ownFields.OrderBy(field => field.Number);
        return ownFields.Concat(_extensionsByExtendee[type.FullName]);
    }

    private static ProtoValue ToValue(ProtoMessage type, JsonObject json)
    {
        var presentFields = type.Fields.Where(field => json[field.Name] is not null);
        var parts = presentFields.Select(field => new ProtoOption(field.Name, ToValue(field, json[field.Name]!)));
        return new ProtoValue(ProtoValueKind.Message, Text: "", Parts: [.. parts]);
    }

    private static ProtoValue ToValue(ProtoField field, JsonNode json) =>
        (json, field.Kind) switch
        {
            (JsonArray items, _) => new ProtoValue(
                ProtoValueKind.List,
                Text: "",
                Parts: [.. items.Select(item => new ProtoOption("", ToValue(field, item!)))]
            ),
            (JsonObject message, _) => ToValue(field.Message!, message),
            (_, "string") => ProtoValue.String(json.ToString()),
            (_, "bytes") => ProtoValue.Bytes(Convert.FromBase64String(json.ToString())),
            (_, "float" or "double") => ProtoValue.Word(
                json.ToString().Replace("Infinity", "inf", StringComparison.Ordinal).ToLowerInvariant()
            ),
            _ => ProtoValue.Word(json.ToString()),
        };

    /// <summary>
    /// Converts all values given for one field to JSON. A repeated field can be given several times, as a list, or
    /// both. For any other field, the last value wins.
    /// </summary>
    private JsonNode? ToJson(ProtoField field, IEnumerable<ProtoValue> values, string scope)
    {
        var items = values
            .SelectMany(value => value.Kind == ProtoValueKind.List ? value.Parts.Select(item => item.Value) : [value])
            .Select(ItemToJson);
        return field.IsRepeated ? new JsonArray([.. items]) : items.LastOrDefault();

        JsonNode? ItemToJson(ProtoValue value) =>
            value.Kind switch
            {
                ProtoValueKind.String => JsonValue.Create(
                    field.Kind == "bytes" ? Convert.ToBase64String(value.ToBytes()) : value.DecodeUtf8()
                ),
                ProtoValueKind.Word => WordToJson(value.Text, field.Kind),
                _ => MessageToJson(value),
            };

        // Fields that the type does not have are left out.
        JsonObject MessageToJson(ProtoValue message)
        {
            var valuesByField = message.Parts.GroupBy(
                part => FieldOf(field.Message, part.Name, scope),
                part => part.Value
            );
            var knownFields = valuesByField.Where(group => group.Key is not null);
            return new JsonObject(
                knownFields.Select(group => KeyValuePair.Create(group.Key!.Name, ToJson(group.Key, group, scope)))
            );
        }
    }

    /// <summary>Converts an unquoted value: a boolean, a number or the name of an enum value.</summary>
    private static JsonNode? WordToJson(string word, string fieldKind)
    {
        if (fieldKind == "bool")
            return JsonValue.Create(word is "true" or "True" or "t" or "1");

        if (fieldKind is "float" or "double")
        {
            var dotNetSpelling = word.Replace("inf", "Infinity", StringComparison.Ordinal);
            if (double.TryParse(dotNetSpelling, CultureInfo.InvariantCulture, out var real))
                return JsonValues.Number(real);
        }

        // An integer may be hexadecimal or octal, so it is rewritten in decimal.
        return JsonValue.Create(ProtoTokenizer.ParseInteger(word)?.ToString(CultureInfo.InvariantCulture) ?? word);
    }
}
