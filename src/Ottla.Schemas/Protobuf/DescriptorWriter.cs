using System.Globalization;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Protobuf.DescriptorFields;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Writes a parsed .proto file, with its type names resolved, as a descriptor (FileDescriptorProto). That is the
/// compiled form of the file, and is itself a Protobuf message. The registry returns it for `format=serialized`.
/// </summary>
/// <remarks>
/// `WriteField` writes nothing for a null value. `FileProto`, `MessageProto` and the like hold the field numbers of
/// descriptor.proto.
/// </remarks>
internal sealed class DescriptorWriter(ProtoFile file, ProtoOptionCodec options)
{
    public byte[] Write()
    {
        // A stored schema has no file name, and Confluent's clients expect this one.
        var output = new BinaryOutput()
            .WriteField(FileProto.Name, "default")
            .WriteField(FileProto.Package, file.FullName.Length > 0 ? file.FullName : null);
        var imports = file.Imports.FindAll(import => import.Modifier != "option");
        foreach (var import in imports)
            output.WriteField(FileProto.Dependency, import.Path);
        foreach (var message in file.Messages)
            output.WriteField(FileProto.MessageType, EncodeMessage(message).Written);
        foreach (var type in file.Enums)
            output.WriteField(FileProto.EnumType, EncodeEnum(type).Written);
        foreach (var service in file.Services)
            output.WriteField(FileProto.Service, EncodeService(service).Written);
        foreach (var field in file.Extensions)
            output.WriteField(FileProto.Extension, EncodeField(field, file, oneofIndex: null).Written);
        AddOptions(output, FileProto.Options, "File", file, scope: file);

        // A descriptor marks an import as public or weak by listing its index.
        foreach (var (index, import) in imports.Index())
        {
            if (import.Modifier is not null)
                output.WriteField(
                    import.Modifier == "public" ? FileProto.PublicDependency : FileProto.WeakDependency,
                    index
                );
        }

        output.WriteField(FileProto.Syntax, file.IsEdition ? "editions" : file.Syntax);
        if (file.IsEdition)
            output.WriteField(FileProto.Edition, ProtoFile.Editions[file.Syntax]);
        foreach (var import in file.Imports.Where(import => import.Modifier == "option"))
            output.WriteField(FileProto.OptionDependency, import.Path);
        return output.ToArray();
    }

    private BinaryOutput EncodeMessage(ProtoMessage message)
    {
        var output = new BinaryOutput().WriteField(MessageProto.Name, message.Name);
        var oneofs = WriteFields(output, message);

        foreach (var inner in message.Messages)
            output.WriteField(MessageProto.NestedType, EncodeMessage(inner).Written);
        foreach (var type in message.Enums)
            output.WriteField(MessageProto.EnumType, EncodeEnum(type).Written);
        // A range that ends at the largest field number extends to the largest extension number that this message
        // allows.
        var ranges = message.ExtensionRanges.ConvertAll(range =>
            range.To == ProtoField.NumberMax ? (range.From, message.ExtensionMax) : range
        );
        AddRanges(output, MessageProto.ExtensionRange, ranges, endAdjustment: 1);
        foreach (var field in message.Extensions)
            output.WriteField(MessageProto.Extension, EncodeField(field, message, oneofIndex: null).Written);
        AddOptions(output, MessageProto.Options, "Message", message, scope: message);
        foreach (var oneof in oneofs)
        {
            var encoded = new BinaryOutput().WriteField(OneofProto.Name, oneof.Name);
            output.WriteField(
                MessageProto.OneofDecl,
                AddOptions(encoded, OneofProto.Options, "Oneof", oneof, scope: message).Written
            );
        }

        AddRanges(output, MessageProto.ReservedRange, message.Reserved.Ranges, endAdjustment: 1);
        foreach (var name in message.Reserved.Names)
            output.WriteField(MessageProto.ReservedName, name);
        return output.WriteField(MessageProto.Visibility, VisibilityOf(message));
    }

    /// <summary>
    /// Writes a message's fields, and returns the oneofs that their indexes refer to: the declared ones, followed by
    /// one for each proto3 optional field, because a descriptor puts such a field into a oneof of its own.
    /// </summary>
    private List<ProtoOneof> WriteFields(BinaryOutput output, ProtoMessage message)
    {
        var oneofs = message.Oneofs.ToList();
        var indexByOneof = oneofs.Index().ToDictionary(oneof => oneof.Item, oneof => oneof.Index);
        foreach (var field in message.Fields)
        {
            int? oneofIndex = null;
            if (IsProto3Optional(field))
            {
                oneofs.Add(new ProtoOneof { Name = "_" + field.Name });
                oneofIndex = oneofs.Count - 1;
            }
            else if (field.Oneof is not null)
            {
                oneofIndex = indexByOneof[field.Oneof];
            }

            output.WriteField(MessageProto.Field, EncodeField(field, message, oneofIndex).Written);
        }

        return oneofs;
    }

    private BinaryOutput EncodeField(ProtoField field, ProtoScope scope, int? oneofIndex)
    {
        const int optionalLabel = 1,
            requiredLabel = 2,
            repeatedLabel = 3;
        const int groupType = 10,
            messageType = 11,
            enumType = 14;

        var label = field.Label switch
        {
            "repeated" => repeatedLabel,
            "required" => requiredLabel,
            _ => optionalLabel,
        };
        var type = field.Kind switch
        {
            "message" => field.IsGroup ? groupType : messageType,
            "enum" => enumType,
            // Scalars lists each type name at the index of its number in descriptor.proto.
            var scalar => ProtoField.Scalars.IndexOf(scalar),
        };
        var output = new BinaryOutput()
            .WriteField(FieldProto.Name, field.Name)
            .WriteField(FieldProto.Extendee, field.Extendee?.FullName)
            .WriteField(FieldProto.Number, field.Number)
            .WriteField(FieldProto.Label, label)
            .WriteField(FieldProto.Type, type)
            .WriteField(FieldProto.TypeName, field.Type.Target is null ? null : field.Type.FullName)
            .WriteField(FieldProto.DefaultValue, DefaultValueText(field));
        return AddOptions(output, FieldProto.Options, "Field", field, scope)
            .WriteField(FieldProto.OneofIndex, oneofIndex)
            .WriteField(
                FieldProto.JsonName,
                field.FindOption("json_name")?.DecodeUtf8() ?? ProtoField.CamelCase(field.Name)
            )
            .WriteField(FieldProto.Proto3Optional, IsProto3Optional(field) ? 1 : (long?)null);
    }

    private BinaryOutput EncodeEnum(ProtoEnum type)
    {
        var output = new BinaryOutput().WriteField(EnumProto.Name, type.Name);
        foreach (var value in type.Values)
        {
            var encoded = new BinaryOutput()
                .WriteField(EnumValueProto.Name, value.Name)
                .WriteField(EnumValueProto.Number, value.Number);
            output.WriteField(
                EnumProto.Value,
                AddOptions(encoded, EnumValueProto.Options, "EnumValue", value, scope: type).Written
            );
        }

        AddOptions(output, EnumProto.Options, "Enum", type, scope: type);
        AddRanges(output, EnumProto.ReservedRange, type.Reserved.Ranges, endAdjustment: 0);
        foreach (var name in type.Reserved.Names)
            output.WriteField(EnumProto.ReservedName, name);
        return output.WriteField(EnumProto.Visibility, VisibilityOf(type));
    }

    private BinaryOutput EncodeService(ProtoService service)
    {
        var output = new BinaryOutput().WriteField(ServiceProto.Name, service.Name);
        foreach (var method in service.Methods)
        {
            var encodedMethod = new BinaryOutput()
                .WriteField(MethodProto.Name, method.Name)
                .WriteField(MethodProto.InputType, method.Input.Type.FullName)
                .WriteField(MethodProto.OutputType, method.Output.Type.FullName);
            AddOptions(encodedMethod, MethodProto.Options, "Method", method, scope: file);
            if (method.Input.IsStream)
                encodedMethod.WriteField(MethodProto.ClientStreaming, 1);
            if (method.Output.IsStream)
                encodedMethod.WriteField(MethodProto.ServerStreaming, 1);
            output.WriteField(ServiceProto.Method, encodedMethod.Written);
        }

        return AddOptions(output, ServiceProto.Options, "Service", service, scope: file);
    }

    private static string? DefaultValueText(ProtoField field)
    {
        if (field.FindOption("default") is not { } defaultValue)
            return null;

        return field.Kind switch
        {
            "bytes" => ProtoPrinter.Escape(defaultValue.ToBytes(), keepsUnicode: false),
            "string" => defaultValue.DecodeUtf8(),
            _ => ProtoTokenizer.ParseInteger(defaultValue.Text)?.ToString(CultureInfo.InvariantCulture)
                ?? defaultValue.Text,
        };
    }

    private static long? VisibilityOf(ProtoElement type) =>
        type.Visibility is null ? null : DescriptorReader.Visibilities.IndexOf(type.Visibility);

    private bool IsProto3Optional(ProtoField field) => file.Syntax == "proto3" && field.Label == "optional";

    /// <summary>
    /// Writes an element's options, if it has any, as the field with the given number. The kind selects the options
    /// message, such as "Field" for FieldOptions, and custom option names are resolved in the scope.
    /// </summary>
    private BinaryOutput AddOptions(
        BinaryOutput output,
        int number,
        string kind,
        ProtoElement element,
        ProtoElement scope
    ) =>
        options.Encode(kind, element.Options, scope.FullName).Written is { IsEmpty: false } bytes
            ? output.WriteField(number, bytes)
            : output;

    /// <summary>Writes ranges. The adjustment is 1 where the descriptor's end is exclusive, as in a message.</summary>
    private static void AddRanges(BinaryOutput output, int number, List<(int From, int To)> ranges, int endAdjustment)
    {
        foreach (var (from, to) in ranges)
            output.WriteField(
                number,
                new BinaryOutput()
                    .WriteField(RangeProto.Start, from)
                    .WriteField(RangeProto.End, to + endAdjustment)
                    .Written
            );
    }
}
