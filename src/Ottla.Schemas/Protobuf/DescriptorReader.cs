using Ottla.Schemas.Text;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Protobuf.DescriptorFields;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Reads a descriptor (FileDescriptorProto): the compiled form of a .proto file, which is itself a Protobuf message.
/// All of Confluent's serializers except Java's register a schema in this form.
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
        _file.Syntax = ReadSyntax(wire);
        ReadImports(wire);
        _file.Options.AddRange(_optionCodec.Decode("File", wire.MergedMessageBytes(FileProto.Options)));
        _file.Messages.AddRange(wire.Messages(FileProto.MessageType).Select(message => ReadMessage(message, depth: 1)));
        _file.Enums.AddRange(wire.Messages(FileProto.EnumType).Select(ReadEnum));
        _file.Services.AddRange(wire.Messages(FileProto.Service).Select(ReadService));
        _file.Extensions.AddRange(wire.Messages(FileProto.Extension).Select(field => ReadField(field, oneofs: [])));
        return _file;
    }

    /// <summary>Returns `proto2`, `proto3`, or the year of an edition. Editions are the successors of proto3.</summary>
    private static string ReadSyntax(WireMessage wire)
    {
        var syntax = wire.Text(FileProto.Syntax);
        var editionNumber = wire.Number(FileProto.Edition);
        if (editionNumber >= ProtoFile.Editions["2023"])
            return ProtoFile.Editions.FirstOrDefault(edition => edition.Value == editionNumber).Key ?? "unknown";
        return syntax is "proto3" ? "proto3" : "proto2";
    }

    private void ReadImports(WireMessage wire)
    {
        // A descriptor marks an import as public or weak by listing its index.
        var publicIndexes = wire.Numbers(FileProto.PublicDependency).ToHashSet();
        var weakIndexes = wire.Numbers(FileProto.WeakDependency).ToHashSet();
        foreach (var (index, path) in wire.Texts(FileProto.Dependency).Index())
        {
            string? modifier = null;
            if (publicIndexes.Contains(index))
                modifier = "public";
            else if (weakIndexes.Contains(index))
                modifier = "weak";
            _file.Imports.Add(new ProtoImport(path, modifier));
        }

        foreach (var path in wire.Texts(FileProto.OptionDependency))
            _file.Imports.Add(new ProtoImport(path, "option"));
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
        // Scalars lists each type name at the index of its number in descriptor.proto. A message or enum type gives
        // null.
        var scalarTypeName = ProtoField.Scalars.ElementAtOrDefault(wire.Number(FieldProto.Type) ?? 0);
        var isProto3Optional = wire.Number(FieldProto.Proto3Optional) == 1;
        // A descriptor puts each proto3 optional field into a oneof of its own, which the .proto text does not have.
        ProtoOneof? oneof = null;
        if (!isProto3Optional && wire.Number(FieldProto.OneofIndex) is { } oneofIndex)
            oneof = oneofs.ElementAtOrDefault(oneofIndex);
        var options = ReadFieldOptions(wire, scalarTypeName);

        return new ProtoField
        {
            Name = wire.Name,
            Number = wire.Number(FieldProto.Number) ?? 0,
            Oneof = oneof,
            Options = options,
            IsGroup = wire.Number(FieldProto.Type) == groupType && !_file.IsEdition,
            Type = new ProtoTypeName(scalarTypeName ?? wire.Text(FieldProto.TypeName) ?? ""),
            Extendee = wire.Text(FieldProto.Extendee) is { Length: > 0 } extendee ? new ProtoTypeName(extendee) : null,
            Label = ReadLabel(wire, isProto3Optional, isInOneof: oneof is not null),
        };
    }

    /// <summary>The keyword that the .proto text has before the field's type, or null if it has none.</summary>
    private string? ReadLabel(WireMessage wire, bool isProto3Optional, bool isInOneof)
    {
        const int requiredLabel = 2;
        const int repeatedLabel = 3;
        var label = wire.Number(FieldProto.Label);
        if (label == repeatedLabel)
            return "repeated";
        if (label == requiredLabel && !_file.IsEdition)
            return "required";

        var isProto2Optional = _file.Syntax == "proto2" && !isInOneof;
        return isProto3Optional || isProto2Optional ? "optional" : null;
    }

    private List<ProtoOption> ReadFieldOptions(WireMessage wire, string? scalarTypeName)
    {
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

        return options;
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
