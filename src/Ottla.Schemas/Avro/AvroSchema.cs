using System.Text.Json;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Avro;

/// <summary>An Avro schema. It can use the named types of its references.</summary>
internal sealed class AvroSchema : Schema
{
    private readonly Dictionary<string, AvroType> _defined;
    private readonly AvroType _root;
    private readonly JsonSource _source;

    /// <param name="text">The schema.</param>
    /// <param name="references">The schemas that it references, directly or indirectly.</param>
    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public AvroSchema(string text, IEnumerable<AvroSchema> references)
    {
        var imported = new Dictionary<string, AvroType>();
        foreach (var (name, type) in references.SelectMany(reference => reference._defined))
            imported.TryAdd(name, type);
        _source = new("Avro", text);
        var parser = new AvroParser(_source, imported);
        (_root, _defined) = (parser.Parse(), parser.DefinedTypes);
    }

    public override string Format => AvroFormat;

    public override IReadOnlyList<string> RecordNames => _root.Name is null ? [] : [_root.FullName];

    public override IEnumerable<string> FieldNames => _root.Fields.Select(one => one.Name);

    public override void Validate()
    {
        var validator = new AvroValidator(_source);
        foreach (var type in _defined.Values)
            validator.Validate(type);
    }

    public override string ToResolvedText() => new AvroPrinter(defined: null, normalize: false).Print(_root);

    public override string ToLookupText(bool inlinesReferences)
    {
        // Without a list of types to define, the printer also writes the types of the references in full.
        var typesToDefine = inlinesReferences ? null : _defined.Values;
        return new AvroPrinter(typesToDefine, normalize: true) { IsForLookup = true }.Print(_root);
    }

    public override string ToText(bool normalize = false) => new AvroPrinter(_defined.Values, normalize).Print(_root);

    public override ReadOnlyMemory<byte> ToJson(ReadOnlySpan<byte> payload, bool isRegistered)
    {
        // Confluent's serializers write a top-level bytes value without its length.
        if (isRegistered && IsRawBytes)
            payload = new BinaryOutput().WriteZigZag(payload.Length).WriteRaw(payload).Written;
        return AvroDecoder.Decode(_root, payload);
    }

    private bool IsRawBytes => _root is { Kind: "bytes", Logical: null };

    private protected override void Compare(Schema writer, Comparison comparison) =>
        new AvroCompatibility(comparison).Compare(_root, ((AvroSchema)writer)._root, "$");

    private protected override byte[] Encode(JsonElement value)
    {
        var encoded = AvroEncoder.Encode(_root, value);
        var cursor = new BinaryCursor(encoded);
        // Strip the length of a top-level bytes value, as Confluent's serializers do.
        return IsRawBytes ? cursor.ReadBytes(cursor.ReadZigZag()).ToArray() : encoded;
    }
}
