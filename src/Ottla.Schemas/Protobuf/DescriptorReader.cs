using Ottla.Schemas.Text;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Protobuf.DescriptorFields;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Reads a FileDescriptorProto, which is how all of Confluent's serializers except Java's register a schema.
/// </summary>
/// <remarks>
/// The result is not validated here. The caller prints it as .proto text, and validates that text by parsing it.
/// </remarks>
internal sealed class DescriptorReader
{
    /// <summary>The visibility keywords, indexed by their enum value in descriptor.proto.</summary>
    public static List<string?> Visibilities { get; } = [null, "local", "export"];

    private readonly ProtoFile _file = new();
    private readonly ProtoOptionCodec _optionCodec;

    private DescriptorReader(ProtoOptionCodec options) => _optionCodec = options;

    /// <param name="descriptor">The bytes.</param>
    /// <param name="options">Knows the custom options of the imported files.</param>
    /// <exception cref="InvalidDataException">The bytes are not a descriptor.</exception>
    public static ProtoFile Read(byte[] descriptor, ProtoOptionCodec options) =>
        new DescriptorReader(options).ReadFile(new WireMessage(descriptor));

    private ProtoFile ReadFile(WireMessage wire)
    {
        _file.FullName = wire.Text(FileProto.Package) ?? "";
        _file.Syntax = wire.Text(FileProto.Syntax) is "proto3" ? "proto3" : "proto2";
        if (wire.Number(FileProto.Edition) >= ProtoFile.Editions["2023"])
            _file.Syntax = ProtoFile
                .Editions.FirstOrDefault(edition => edition.Value == wire.Number(FileProto.Edition))
                .Key
                ?? "unknown";
        var publicImportIndexes = wire.Numbers(FileProto.PublicDependency).ToHashSet();
        var weakImportIndexes = wire.Numbers(FileProto.WeakDependency).ToHashSet();
        string? ModifierOf(int index)
        {
            if (publicImportIndexes.Contains(index))
                return "public";
            return weakImportIndexes.Contains(index) ? "weak" : null;
        }

        _file.Imports.AddRange(
            wire.Texts(FileProto.Dependency).Select((path, at) => new ProtoImport(path, ModifierOf(at)))
        );
        _file.Imports.AddRange(wire.Texts(FileProto.OptionDependency).Select(path => new ProtoImport(path, "option")));
        _file.Options.AddRange(_optionCodec.Decode("File", wire.MergedMessageBytes(FileProto.Options)));
        _file.Messages.AddRange(wire.Messages(FileProto.MessageType).Select(message => ReadMessage(message, depth: 1)));
        _file.Enums.AddRange(wire.Messages(FileProto.EnumType).Select(ReadEnum));
        _file.Services.AddRange(wire.Messages(FileProto.Service).Select(ReadService));
        _file.Extensions.AddRange(wire.Messages(FileProto.Extension).Select(field => ReadField(field, oneofs: [])));
        return _file;
    }

    private ProtoMessage ReadMessage(WireMessage wire, int depth)
    {
        if (depth > SchemaLimits.ProtobufDepthMax)
            throw new InvalidDataException("Messages are nested too deeply.");
        var visibility = Visibilities.ElementAtOrDefault(wire.Number(MessageProto.Visibility) ?? 0);
        var message = new ProtoMessage
        {
            Name = wire.Name,
            Options = _optionCodec.Decode("Message", wire.MergedMessageBytes(MessageProto.Options)),
            Visibility = visibility,
        };
        message.Oneofs.AddRange(
            wire.Messages(MessageProto.OneofDecl)
                .Select(oneof => new ProtoOneof
                {
                    Name = oneof.Name,
                    Options = _optionCodec.Decode("Oneof", oneof.MergedMessageBytes(OneofProto.Options)),
                })
        );
        message.Fields.AddRange(wire.Messages(MessageProto.Field).Select(field => ReadField(field, message.Oneofs)));
        message.Messages.AddRange(
            wire.Messages(MessageProto.NestedType).Select(inner => ReadMessage(inner, depth + 1))
        );
        message.Enums.AddRange(wire.Messages(MessageProto.EnumType).Select(ReadEnum));
        message.Extensions.AddRange(
            wire.Messages(MessageProto.Extension).Select(field => ReadField(field, oneofs: []))
        );
        message.ExtensionRanges.AddRange(ReadRanges(wire, MessageProto.ExtensionRange, endAdjustment: 1));
        message.Reserved.Ranges.AddRange(ReadRanges(wire, MessageProto.ReservedRange, endAdjustment: 1));
        message.Reserved.Names.AddRange(wire.Texts(MessageProto.ReservedName));
        return message;
    }

    private ProtoField ReadField(WireMessage wire, List<ProtoOneof> oneofs)
    {
        const int groupType = 10;
        const int requiredLabel = 2;
        const int repeatedLabel = 3;
        // Scalars lists each type name at the index of its number in descriptor.proto. A message or enum type gives
        // null.
        var scalarTypeName = ProtoField.Scalars.ElementAtOrDefault(wire.Number(FieldProto.Type) ?? 0);
        var isProto3Optional = wire.Number(FieldProto.Proto3Optional) == 1;
        // A proto3 optional field has a synthetic oneof, which is left out. An index of -1 finds no oneof.
        var oneof = isProto3Optional ? null : oneofs.ElementAtOrDefault(wire.Number(FieldProto.OneofIndex) ?? -1);
        var options = _optionCodec.Decode("Field", wire.MergedMessageBytes(FieldProto.Options));
        // A descriptor has separate fields for `json_name` and `default`, but the text format writes them as options.
        if (wire.Text(FieldProto.JsonName) is { Length: > 0 } json && json != ProtoField.CamelCase(wire.Name))
            options.Insert(0, new ProtoOption("json_name", ProtoValue.String(json)));
        if (wire.Text(FieldProto.DefaultValue) is { } text)
        {
            var defaultValue = scalarTypeName switch
            {
                "string" => ProtoValue.String(text),
                // The default of a bytes field is stored with C escapes, so it is parsed like a string literal.
                "bytes" => new ProtoTokenizer($"\"{text}\"").ReadString(),
                _ => ProtoValue.Word(text),
            };
            options.Insert(0, new ProtoOption("default", defaultValue));
        }

        return new ProtoField
        {
            Name = wire.Name,
            Number = wire.Number(FieldProto.Number) ?? 0,
            Oneof = oneof,
            Options = options,
            IsGroup = wire.Number(FieldProto.Type) == groupType && !_file.IsEdition,
            Type = new ProtoTypeName(scalarTypeName ?? wire.Text(FieldProto.TypeName) ?? ""),
            Extendee = wire.Text(FieldProto.Extendee) is { Length: > 0 } extendee ? new ProtoTypeName(extendee) : null,
            Label = wire.Number(FieldProto.Label) switch
            {
                repeatedLabel => "repeated",
                requiredLabel when !_file.IsEdition => "required",
                _ => isProto3Optional || (_file.Syntax == "proto2" && oneof is null) ? "optional" : null,
            },
        };
    }

    private ProtoEnum ReadEnum(WireMessage wire)
    {
        var visibility = Visibilities.ElementAtOrDefault(wire.Number(EnumProto.Visibility) ?? 0);
        var type = new ProtoEnum
        {
            Name = wire.Name,
            Options = _optionCodec.Decode("Enum", wire.MergedMessageBytes(EnumProto.Options)),
            Visibility = visibility,
        };
        type.Values.AddRange(
            wire.Messages(EnumProto.Value)
                .Select(value => new ProtoEnumValue
                {
                    Name = value.Name,
                    Number = value.Number(EnumValueProto.Number) ?? 0,
                    Options = _optionCodec.Decode("EnumValue", value.MergedMessageBytes(EnumValueProto.Options)),
                })
        );
        type.Reserved.Ranges.AddRange(ReadRanges(wire, EnumProto.ReservedRange, endAdjustment: 0));
        type.Reserved.Names.AddRange(wire.Texts(EnumProto.ReservedName));
        return type;
    }

    private ProtoService ReadService(WireMessage wire)
    {
        var service = new ProtoService
        {
            Name = wire.Name,
            Options = _optionCodec.Decode("Service", wire.MergedMessageBytes(ServiceProto.Options)),
        };
        service.Methods.AddRange(
            wire.Messages(ServiceProto.Method)
                .Select(method => new ProtoMethod
                {
                    Name = method.Name,
                    Input = (
                        new ProtoTypeName(method.Text(MethodProto.InputType) ?? ""),
                        method.Number(MethodProto.ClientStreaming) == 1
                    ),
                    Output = (
                        new ProtoTypeName(method.Text(MethodProto.OutputType) ?? ""),
                        method.Number(MethodProto.ServerStreaming) == 1
                    ),
                    Options = _optionCodec.Decode("Method", method.MergedMessageBytes(MethodProto.Options)),
                })
        );
        return service;
    }

    /// <summary>
    /// Reads ranges with inclusive ends. The adjustment is 1 where the descriptor's end is exclusive, as in a message.
    /// </summary>
    private static IEnumerable<(int From, int To)> ReadRanges(WireMessage wire, int number, int endAdjustment) =>
        wire.Messages(number)
            .Select(range =>
                (range.Number(RangeProto.Start) ?? 0, (range.Number(RangeProto.End) ?? 0) - endAdjustment)
            );

    /// <summary>The varint and length-delimited fields of one message.</summary>
    private sealed class WireMessage
    {
        private readonly List<(int Field, int Value)> _numbers = [];
        private readonly List<(int Field, byte[] Value)> _bytes = [];

        public WireMessage(byte[] bytes)
        {
            var cursor = new BinaryCursor(bytes);
            while (!cursor.IsAtEnd)
            {
                var (number, wireType) = ProtobufDecoder.ReadTag(ref cursor);
                if (wireType == ProtoWireType.Varint)
                    _numbers.Add((number, (int)cursor.ReadVarint()));
                else if (wireType == ProtoWireType.LengthPrefixed)
                    _bytes.Add((number, cursor.ReadBytes((long)cursor.ReadVarint()).ToArray()));
                else
                    ProtobufDecoder.Skip(ref cursor, wireType);
            }
        }

        /// <summary>Every descriptor message has its name in field 1.</summary>
        public string Name => Text(1) ?? "";

        public IEnumerable<int> Numbers(int field) =>
            _numbers.Where(entry => entry.Field == field).Select(entry => entry.Value);

        public int? Number(int field) => Numbers(field).Select(number => (int?)number).LastOrDefault();

        public IEnumerable<string> Texts(int field) => Bytes(field).Select(bytes => JsonValues.Utf8Text(bytes));

        public string? Text(int field) => Texts(field).LastOrDefault();

        public IEnumerable<WireMessage> Messages(int field) => Bytes(field).Select(bytes => new WireMessage(bytes));

        /// <summary>Concatenates all occurrences of a message field, which is how Protobuf merges them.</summary>
        public byte[] MergedMessageBytes(int field) => [.. Bytes(field).SelectMany(bytes => bytes)];

        private IEnumerable<byte[]> Bytes(int field) =>
            _bytes.Where(entry => entry.Field == field).Select(entry => entry.Value);
    }
}
