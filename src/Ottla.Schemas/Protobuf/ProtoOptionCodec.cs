using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Protobuf;

/// <summary>Converts options between the text of a file and the options messages of a descriptor.</summary>
/// <remarks>A custom option is left out unless its extension is among the symbols: without that, neither its number nor its name is known.</remarks>
internal sealed class ProtoOptionCodec(ProtoSymbols symbols)
{
    private readonly Dictionary<string, ProtoMessage> _extended = [];

    /// <param name="kind">Such as `Field` for `google.protobuf.FieldOptions`.</param>
    /// <param name="bytes">The options message.</param>
    public List<ProtoOption> Decode(string kind, ReadOnlySpan<byte> bytes)
    {
        List<ProtoOption> options = [];
        if (bytes.IsEmpty) return options;
        foreach (var (name, value) in ToValue(TypeOf(kind), new ProtobufDecoder(addsDefaults: false).Decode(TypeOf(kind), bytes)).Parts)
        {
            if (name == "features") options.AddRange(value.Parts.Select(part => part with { Name = $"features.{part.Name}" }));
            else if (value.Kind == ProtoValueKind.List) options.AddRange(value.Parts.Select(item => item with { Name = name }));
            else options.Add(new(name, value));
        }

        return options;
    }

    public BinaryOutput Encode(string kind, List<ProtoOption> options, string scope)
    {
        var output = new BinaryOutput();
        foreach (var (name, given) in options)
        {
            var end = name[0] == '(' ? name.IndexOf(')', StringComparison.Ordinal) + 1 : (name + ".").IndexOf('.', StringComparison.Ordinal);
            var field = name[0] == '(' ? symbols.Find(name[1..(end - 1)], scope, found => found is ProtoField) as ProtoField
                : TypeOf(kind).Fields.Find(field => field.Name == name[..end]);
            var path = name[end..].Split('.', StringSplitOptions.RemoveEmptyEntries);
            if (field is null || path.Length > JsonValues.DepthMax) continue;
            var value = Enumerable.Reverse(path).Aggregate(given, (inner, part) => new(ProtoValueKind.Message, "", [new(part, inner)]));
            try
            {
                var one = new BinaryOutput();
                ProtobufEncoder.WriteField(one, field, JsonElement.Parse(JsonValues.ToUtf8(ToJson(field, [value])).Span), name);
                output.Raw(one.Written);
            }
            catch (Exception unfit) when (unfit is InvalidDataException or JsonException)
            {
                // The values of options are not validated at registration, and one that does not fit its type has no encoding.
            }
        }

        return output;
    }

    /// <summary>The options message, with its extensions as fields.</summary>
    private ProtoMessage TypeOf(string kind)
    {
        if (_extended.TryGetValue(kind, out var type)) return type;
        var name = $"google.protobuf.{kind}Options";
        var extensions = symbols.Extensions.Where(field => field.Extendee!.Target!.FullName == name)
            .Select(field => new ProtoField { Name = $"({field.FullName})", Number = field.Number, Label = field.Label, Type = field.Type });
        _extended[kind] = type = new();
        foreach (var field in ((ProtoMessage)BuiltInImports.Files[BuiltInImports.Descriptor].Symbols[name]).Fields.Concat(extensions))
        {
            if (type.ByNumber.TryAdd(field.Number, field)) type.Fields.Add(field);
        }

        return type;
    }

    private static ProtoValue ToValue(ProtoMessage type, JsonObject json) => new(ProtoValueKind.Message, "",
        [.. type.Fields.Where(field => json[field.Name] is not null).Select(field => new ProtoOption(field.Name, ToValue(field, json[field.Name]!)))]);

    private static ProtoValue ToValue(ProtoField field, JsonNode json) => (json, field.Kind) switch
    {
        (JsonArray items, _) => new(ProtoValueKind.List, "", [.. items.Select(item => new ProtoOption("", ToValue(field, item!)))]),
        (JsonObject message, _) => ToValue(field.Message!, message),
        (_, "string") => ProtoValue.String(json.ToString()),
        (_, "bytes") => ProtoValue.Bytes(Convert.FromBase64String(json.ToString())),
        (_, "float" or "double") => ProtoValue.Word(json.ToString().Replace("Infinity", "inf", StringComparison.Ordinal).ToLowerInvariant()),
        _ => ProtoValue.Word(json.ToString()),
    };

    /// <summary>A repeated field can be given several times, as a list, or both.</summary>
    private static JsonNode? ToJson(ProtoField field, IEnumerable<ProtoValue> values)
    {
        var items = values.SelectMany(value => value.Kind == ProtoValueKind.List ? value.Parts.Select(item => item.Value) : [value]).Select(Item);
        return field.IsRepeated ? new JsonArray([.. items]) : items.LastOrDefault();

        JsonNode? Item(ProtoValue value) => value.Kind switch
        {
            ProtoValueKind.String => JsonValue.Create(field.Kind == "bytes" ? Convert.ToBase64String(value.ToBytes()) : value.ToUtf8()),
            ProtoValueKind.Word when field.Kind == "bool" => JsonValue.Create(value.Text is "true" or "True" or "t" or "1"),
            ProtoValueKind.Word when field.Kind is "float" or "double"
                && double.TryParse(value.Text.Replace("inf", "Infinity", StringComparison.Ordinal), CultureInfo.InvariantCulture, out var real) => JsonValues.Number(real),
            ProtoValueKind.Word => JsonValue.Create(ProtoTokens.ParseInteger(value.Text)?.ToString(CultureInfo.InvariantCulture) ?? value.Text),
            _ => new JsonObject(value.Parts.GroupBy(part => part.Name, part => part.Value).Select(part => KeyValuePair.Create(
                part.Key, field.Message?.Fields.Find(inner => inner.Name == part.Key) is { } inner ? ToJson(inner, part) : null))),
        };
    }
}
