using System.Buffers.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Protobuf;

/// <summary>A .proto file. Its imports are its references and the built-in files.</summary>
/// <remarks>
/// A file can define several message types. To decode a value, the schema uses the type chosen with
/// <see cref="ForMessage"/>, if any. Otherwise it uses the message indexes, which follow the schema ID in Confluent's
/// wire format: [1, 0] means the first nested message of the second top-level message. For a value without a schema ID,
/// it uses the type that leaves the fewest unknown fields.
/// </remarks>
public sealed class ProtobufSchema : Schema
{
    private readonly ProtoFile _file;

    /// <summary>The file and all that it imports, directly or indirectly.</summary>
    private readonly List<ProtoFile> _fileAndImports;
    private readonly ProtoMessage? _chosenMessage;

    /// <summary>For the positions of errors.</summary>
    private readonly ProtoTokenizer _tokens;

    private ProtobufSchema(ProtoTokenizer tokens, List<ProtoFile> files, ProtoMessage? chosen = null) =>
        (_tokens, _file, _fileAndImports, _chosenMessage) = (tokens, files[0], files, chosen);

    public override string Format => ProtobufFormat;

    public override IReadOnlyList<string> RecordNames => [.. _file.AllMessages.Select(message => message.FullName)];

    public override IEnumerable<string> FieldNames =>
        _file.Messages.SelectMany(message => message.Fields).Select(one => one.Name);

    /// <summary>
    /// The top-level messages to try for a value of unknown type. Those that no other message uses as a field type come
    /// first.
    /// </summary>
    private List<ProtoMessage> Candidates => field ??= FindCandidates();

    private List<ProtoMessage> FindCandidates()
    {
        var usedAsFieldType = _file
            .AllMessages.SelectMany(message =>
                message.Fields.Select(member => member.Message).Where(type => type != message)
            )
            .ToHashSet();
        var unusedFirst = _file.Messages.OrderBy(usedAsFieldType.Contains);
        return [.. unusedFirst.Take(ProtobufDecoder.CandidatesMax)];
    }

    /// <summary>Parses a text that a user pasted. Imported files can follow the first one in the same text.</summary>
    /// <exception cref="SchemaException">The text is invalid.</exception>
    internal static ProtobufSchema ParsePasted(string text)
    {
        var tokens = new ProtoTokenizer(text);
        var files = new ProtoParser(tokens, isPasted: true).Parse();

        // The linker resolves type names. Its string is the advice in the error for an unknown type.
        new ProtoLinker(tokens, "Paste the imported file below the schema").Link(files, BuiltInImports.Files.Values);
        return files[0].Messages.Count > 0
            ? new ProtobufSchema(tokens, files)
            : throw new SchemaException("Invalid schema: it is neither Avro (JSON) nor a .proto file with a message.");
    }

    /// <param name="text">A .proto file, or a FileDescriptorProto in Base64.</param>
    /// <param name="references">By the path that is imported.</param>
    /// <exception cref="SchemaException">The text is invalid.</exception>
    internal static ProtobufSchema Parse(string text, IReadOnlyDictionary<string, ProtobufSchema> references)
    {
        // Clients may send a descriptor, the compiled form of a .proto file, instead of its text.
        // Valid Base64 must be a descriptor, because every statement of a .proto file has a character that Base64
        // lacks. Spaces are tested separately, because Base64.IsValid ignores them.
        if (!text.Contains(' ', StringComparison.Ordinal) && Base64.IsValid(text))
            text = TextOfDescriptor(Convert.FromBase64String(text), references);
        var tokens = new ProtoTokenizer(text);
        var parsed = new ProtoParser(tokens, isPasted: false).Parse();
        HashSet<ProtoFile> imported = [];
        foreach (var import in parsed[0].Imports)
        {
            var reference = references.GetValueOrDefault(import.Path);
            import.Target = reference?._file ?? BuiltInImports.Files.GetValueOrDefault(import.Path);

            if (import.Target is not null)
            {
                imported.UnionWith(reference?._fileAndImports ?? [import.Target]);
                continue;
            }

            // A file that is imported only for its custom options (`import option`) may be missing. Generated code does
            // not link such files, so serializers cannot register them as references.
            if (import.Modifier != "option")
                throw tokens.Error(
                    import.Position,
                    $"the import \"{SchemaException.Excerpt(import.Path)}\" is not among the schema's references"
                );
        }

        new ProtoLinker(tokens, "Define it, or import it from a reference").Link(parsed, imported);
        return new(tokens, [parsed[0], .. imported]);
    }

    public override void Validate() => new ProtoValidator(_tokens, _file).Validate();

    public override string ToText(bool normalize = false) => new ProtoPrinter(_file, normalize).Print();

    /// <summary>
    /// The text that an older release stored for this file's descriptor, without the options that it did not know.
    /// </summary>
    public string ToReducedText(bool normalize) =>
        new ProtoPrinter(_file, normalize) { UsesLegacyFormat = true }.Print();

    /// <summary>The file as a FileDescriptorProto.</summary>
    public byte[] ToDescriptor() =>
        new DescriptorWriter(_file, new ProtoOptionCodec(new ProtoSymbols(_fileAndImports))).Write();

    /// <summary>
    /// Returns this schema with one message type chosen, by its full name or by a unique suffix of that name.
    /// </summary>
    public override Schema ForMessage(string? name)
    {
        if (string.IsNullOrWhiteSpace(name))
            return this;
        name = name.Trim().TrimStart('.');
        var own = _file.AllMessages.Where(message => !message.IsMapEntry).ToList();
        var all = _fileAndImports.SelectMany(file => file.AllMessages).ToList();
        var matches = all.Find(message => message.FullName == name) is { } exact
            ? [exact]
            : all.FindAll(message => message.FullName.EndsWith($".{name}", StringComparison.Ordinal));
        if (matches.Count == 1)
            return new ProtobufSchema(_tokens, _fileAndImports, matches[0]);
        var choices = string.Join(
            ", ",
            (matches.Count == 0 ? own : matches).Take(20).Select(message => message.FullName)
        );
        throw new SchemaException(
            $"The message type {name} is {(matches.Count == 0 ? "not in the schema" : "ambiguous")}. Use one of: {choices}."
        );
    }

    /// <summary>Decodes a value to JSON.</summary>
    /// <param name="isRegistered">
    /// Whether the value had a schema ID. Only then does the payload start with the message indexes.
    /// </param>
    public override ReadOnlyMemory<byte> ToJson(ReadOnlySpan<byte> payload, bool isRegistered)
    {
        if (!isRegistered && _chosenMessage is not null)
            return JsonValues.ToUtf8(new ProtobufDecoder().Decode(_chosenMessage, payload));
        if (!isRegistered)
            return JsonValues.ToUtf8(ProtobufDecoder.DecodeBestFit(Candidates, payload).Json);

        var cursor = new BinaryCursor(payload);
        var indexes = ReadMessageIndexes(ref cursor);
        var (message, json) = DecodeByIndexes(indexes, cursor.Rest);

        // JSON without `@type` is encoded as the file's first message type. If this value has another type but its
        // field names also fit the first, add `@type`, so that encoding the JSON again does not silently change the
        // type.
        var looksLikeFirstType =
            _chosenMessage is null
            && message != _file.Messages[0]
            && json.All(member => ProtobufEncoder.FieldOf(_file.Messages[0], member.Key) is not null);
        if (looksLikeFirstType)
            json.Insert(0, ProtobufEncoder.TypeMember, message.FullName);
        return JsonValues.ToUtf8(json);
    }

    public override Schema ForTypeOf(ReadOnlySpan<byte> payload)
    {
        var cursor = new BinaryCursor(payload);
        var indexes = ReadMessageIndexes(ref cursor);
        return new ProtobufSchema(_tokens, _fileAndImports, DecodeByIndexes(indexes, cursor.Rest).Type);
    }

    private protected override void Compare(Schema writer, Comparison comparison) =>
        new ProtobufCompatibility(comparison).Compare(_file, ((ProtobufSchema)writer)._file);

    private protected override byte[] Encode(JsonElement value)
    {
        var message = MessageNamedIn(value)
            ?? _chosenMessage
            ?? _file.Messages.FirstOrDefault()
            ?? throw new InvalidDataException("The schema has no message type.");
        var indexes = IndexesOf(message, _file)
            ?? throw new InvalidDataException(
                $"{message.FullName} is defined in a reference. Use the schema that defines it."
            );
        var output = new BinaryOutput();
        // The count and the indexes. The first message is abbreviated to a single 0.
        if (indexes is not [0])
            output.WriteZigZag(indexes.Count);
        foreach (var index in indexes)
            output.WriteZigZag(index);
        return output.WriteRaw(ProtobufEncoder.Encode(message, value).Written).ToArray();
    }

    /// <summary>
    /// Returns the message type that the value's `@type` member names, or null if it has no such member.
    /// </summary>
    private ProtoMessage? MessageNamedIn(JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Object || !value.TryGetProperty(ProtobufEncoder.TypeMember, out var name))
            return null;
        return _file.Symbols.GetValueOrDefault(name.ToString()) as ProtoMessage
            ?? throw new InvalidDataException(
                JsonValues.MismatchMessage("$.@type", "the full name of a message type", name)
            );
    }

    /// <summary>
    /// Follows message indexes through the nested messages. Returns null if they lead to no message or to a map entry.
    /// </summary>
    private ProtoMessage? MessageAt(List<long> indexes, bool countsMapEntries)
    {
        ProtoScope? scope = _file;
        foreach (var index in indexes)
            scope = scope
                ?.Messages.Where(inner => countsMapEntries || !inner.IsMapEntry)
                .ElementAtOrDefault(int.CreateSaturating(index));
        return scope is ProtoMessage { IsMapEntry: false } message ? message : null;
    }

    /// <summary>
    /// The index at each level of nesting that leads from a scope to a message. Null if the scope does not contain it.
    /// </summary>
    private static List<int>? IndexesOf(ProtoMessage message, ProtoScope scope)
    {
        if (scope == message)
            return [];

        foreach (var (index, inner) in scope.Messages.Index())
        {
            if (IndexesOf(message, inner) is { } innerIndexes)
                return [index, .. innerIndexes];
        }

        return null;
    }

    /// <summary>
    /// Reads a count and that many indexes into the nested messages. A count of 0 means the first message.
    /// </summary>
    private static List<long> ReadMessageIndexes(ref BinaryCursor cursor)
    {
        var count = cursor.ReadZigZag();
        if (count == 0)
            return [0];

        List<long> indexes = [];
        while (indexes.Count < Math.Min(count, SchemaLimits.ProtobufDepthMax))
            indexes.Add(cursor.ReadZigZag());

        return indexes;
    }

    private (ProtoMessage Type, JsonObject Json) DecodeByIndexes(List<long> indexes, ReadOnlySpan<byte> value)
    {
        if (_chosenMessage is not null)
            return (_chosenMessage, new ProtobufDecoder().Decode(_chosenMessage, value));

        // Serializers differ in whether the indexes count the generated entry types of maps. If the two interpretations
        // lead to different types, use the one that fits the value better.
        var withMapEntries = MessageAt(indexes, countsMapEntries: true);
        var withoutMapEntries = MessageAt(indexes, countsMapEntries: false);
        if (withMapEntries is not null && withoutMapEntries is not null && withMapEntries != withoutMapEntries)
            return ProtobufDecoder.DecodeBestFit([withMapEntries, withoutMapEntries], value);

        var message = withMapEntries
            ?? withoutMapEntries
            ?? throw new InvalidDataException("There is no such message type.");
        return (message, new ProtobufDecoder().Decode(message, value));
    }

    private static string TextOfDescriptor(byte[] descriptor, IReadOnlyDictionary<string, ProtobufSchema> references)
    {
        try
        {
            var symbols = new ProtoSymbols(
                references.Values.Select(reference => reference._file).Concat(BuiltInImports.Files.Values)
            );
            var described = DescriptorReader.Read(descriptor, new ProtoOptionCodec(symbols));
            return new ProtoPrinter(described, normalize: false).Print();
        }
        catch (InvalidDataException invalid)
        {
            throw new SchemaException(
                $"Invalid Protobuf schema: it is neither a .proto file nor a FileDescriptorProto in Base64. {invalid.Message}"
            );
        }
    }
}
