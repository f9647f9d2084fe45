using System.Buffers.Text;
using System.Text.Json;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Protobuf;

/// <summary>A .proto file. Its imports are its references and the built-in files.</summary>
/// <remarks>A value's message type is the chosen one, else the one that its message indexes name, else the one that fits it best.</remarks>
public sealed class ProtobufSchema : Schema
{
    private readonly ProtoFile _file;

    /// <summary>The file and all that it imports, directly or indirectly.</summary>
    private readonly List<ProtoFile> _files;
    private readonly ProtoMessage? _chosen;

    private ProtobufSchema(List<ProtoFile> files, ProtoMessage? chosen = null) => (_file, _files, _chosen) = (files[0], files, chosen);

    public override string Format => ProtobufFormat;

    /// <summary>Top-level messages in file order, those that are not a field of another message first.</summary>
    private List<ProtoMessage> Candidates
    {
        get
        {
            if (field is not null) return field;
            var used = _file.AllMessages.SelectMany(message => message.Fields.Select(one => one.Message).Where(type => type != message)).ToHashSet();
            return field = [.. _file.Messages.OrderBy(used.Contains).Take(ProtobufDecoder.CandidatesMax)];
        }
    }

    /// <summary>Parses a text that a user pasted. Imported files can follow the first one in the same text.</summary>
    /// <exception cref="SchemaException">The text is invalid.</exception>
    internal static ProtobufSchema ParsePasted(string text)
    {
        var tokens = new ProtoTokens(text);
        var files = new ProtoParser(tokens, isPasted: true).Parse();
        new ProtoLinker(tokens, "Paste the imported file below the schema").Link(files, BuiltInImports.Files.Values);
        return files[0].Messages.Count > 0 ? new(files) : throw new SchemaException("Invalid schema: it is neither Avro (JSON) nor a .proto file with a message.");
    }

    /// <param name="text">A .proto file, or a FileDescriptorProto in Base64.</param>
    /// <param name="references">By the path that is imported.</param>
    /// <exception cref="SchemaException">The text is invalid.</exception>
    internal static ProtobufSchema Parse(string text, IReadOnlyDictionary<string, ProtobufSchema> references)
    {
        // Every statement of a .proto file has a character that Base64 lacks.
        if (!text.Contains(' ', StringComparison.Ordinal) && Base64.IsValid(text)) text = TextOfDescriptor(Convert.FromBase64String(text), references);
        var tokens = new ProtoTokens(text);
        var parsed = new ProtoParser(tokens, isPasted: false).Parse();
        var imported = parsed[0].Imports.SelectMany(import => references.GetValueOrDefault(import.Path)?._files
            ?? (BuiltInImports.Files.TryGetValue(import.Path, out var file) ? [file]
                : throw tokens.Error(import.Position, $"the import \"{SchemaException.Excerpt(import.Path)}\" is not among the schema's references")))
            .Distinct().ToList();
        new ProtoLinker(tokens, "Define it, or import it from a reference").Link(parsed, imported);
        return new([parsed[0], .. imported]);
    }

    public override string ToText(bool normalize = false) => new ProtoPrinter(_file, normalize).Print();

    /// <summary>The file as a FileDescriptorProto.</summary>
    public byte[] ToDescriptor() => new DescriptorWriter(_file, new(new(_files))).Write();

    public override Schema ForMessage(string? name)
    {
        if (string.IsNullOrWhiteSpace(name)) return this;
        name = name.Trim().TrimStart('.');
        var own = _file.AllMessages.Where(message => !message.IsMapEntry).ToList();
        var all = _files.SelectMany(file => file.AllMessages).ToList();
        var matches = all.Find(message => message.FullName == name) is { } exact ? [exact]
            : all.FindAll(message => message.FullName.EndsWith($".{name}", StringComparison.Ordinal));
        if (matches.Count == 1) return new ProtobufSchema(_files, matches[0]);
        var choices = string.Join(", ", (matches.Count == 0 ? own : matches).Take(20).Select(message => message.FullName));
        throw new SchemaException($"The message type {name} is {(matches.Count == 0 ? "not in the schema" : "ambiguous")}. Use one of: {choices}.");
    }

    public override ReadOnlyMemory<byte> ToJson(ReadOnlySpan<byte> payload, bool isRegistered)
    {
        if (!isRegistered) return JsonValues.ToUtf8(_chosen is null ? ProtobufDecoder.DecodeBestFit(Candidates, payload) : new ProtobufDecoder().Decode(_chosen, payload));

        // A count and that many indexes into the nested messages. A count of 0 means the first message.
        var cursor = new BinaryCursor(payload);
        var count = cursor.ZigZag();
        List<long> indexes = count == 0 ? [0] : [];
        while (indexes.Count < Math.Min(count, SchemaLimits.ProtobufDepthMax)) indexes.Add(cursor.ZigZag());

        // Serializers differ in whether the entry types of maps count.
        var (counted, skipped) = (_chosen ?? MessageAt(indexes, countsEntries: true), _chosen ?? MessageAt(indexes, countsEntries: false));
        return JsonValues.ToUtf8(counted is not null && skipped is not null && counted != skipped ? ProtobufDecoder.DecodeBestFit([counted, skipped], cursor.Rest)
            : new ProtobufDecoder().Decode(counted ?? skipped ?? throw new InvalidDataException("There is no such message type."), cursor.Rest));
    }

    private protected override void Compare(Schema writer, Comparison comparison) => new ProtobufCompatibility(comparison).Compare(_file, ((ProtobufSchema)writer)._file);

    private protected override byte[] Encode(JsonElement value)
    {
        var message = _chosen ?? _file.Messages.FirstOrDefault() ?? throw new InvalidDataException("The schema has no message type.");
        var indexes = IndexesOf(message, _file) ?? throw new InvalidDataException($"{message.FullName} is defined in a reference. Use the schema that defines it.");
        var output = new BinaryOutput();
        foreach (var number in indexes is [0] ? indexes : [indexes.Count, .. indexes]) output.ZigZag(number);
        return output.Raw(ProtobufEncoder.Encode(message, value).Written).ToArray();
    }

    private ProtoMessage? MessageAt(List<long> indexes, bool countsEntries)
    {
        ProtoScope? scope = _file;
        foreach (var index in indexes) scope = scope?.Messages.Where(inner => countsEntries || !inner.IsMapEntry).ElementAtOrDefault(int.CreateSaturating(index));
        return scope is ProtoMessage { IsMapEntry: false } message ? message : null;
    }

    private static List<int>? IndexesOf(ProtoMessage message, ProtoScope scope) => scope == message ? []
        : scope.Messages.Select((inner, at) => IndexesOf(message, inner)?.Prepend(at).ToList()).FirstOrDefault(found => found is not null);

    private static string TextOfDescriptor(byte[] descriptor, IReadOnlyDictionary<string, ProtobufSchema> references)
    {
        try
        {
            var symbols = new ProtoSymbols(references.Values.Select(reference => reference._file).Concat(BuiltInImports.Files.Values));
            return new ProtoPrinter(DescriptorReader.Read(descriptor, new(symbols)), normalize: false).Print();
        }
        catch (InvalidDataException invalid)
        {
            throw new SchemaException($"Invalid Protobuf schema: it is neither a .proto file nor a FileDescriptorProto in Base64. {invalid.Message}");
        }
    }
}
