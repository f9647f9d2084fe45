using System.Globalization;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Protobuf.DescriptorFields;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Writes a parsed .proto file, with its type names resolved, as a FileDescriptorProto, for `format=serialized`.
/// </summary>
/// <remarks>A field whose value is null is not written.</remarks>
internal sealed class DescriptorWriter(ProtoFile file, ProtoOptionCodec options)
{
    public byte[] Write()
    {
        // A stored schema has no file name, and Confluent's clients expect this one.
        var output = new BinaryOutput()
            .Field(FileProto.Name, "default")
            .Field(FileProto.Package, file.FullName.Length > 0 ? file.FullName : null);
        var imports = file.Imports.FindAll(import => import.Modifier != "option");
        foreach (var import in imports)
            output.Field(FileProto.Dependency, import.Path);
        foreach (var message in file.Messages)
            output.Field(FileProto.MessageType, EncodeMessage(message).Written);
        foreach (var type in file.Enums)
            output.Field(FileProto.EnumType, EncodeEnum(type).Written);
        foreach (var service in file.Services)
            output.Field(FileProto.Service, EncodeService(service).Written);
        foreach (var field in file.Extensions)
            output.Field(FileProto.Extension, EncodeField(field, file, null).Written);
        AddOptions(output, FileProto.Options, "File", file, file);
        foreach (var (index, import) in imports.Index())
        {
            if (import.Modifier is not null)
                output.Field(
                    import.Modifier == "public" ? FileProto.PublicDependency : FileProto.WeakDependency,
                    index
                );
        }

        output.Field(FileProto.Syntax, file.IsEdition ? "editions" : file.Syntax);
        if (file.IsEdition)
            output.Field(FileProto.Edition, ProtoFile.Editions[file.Syntax]);
        foreach (var import in file.Imports.Where(import => import.Modifier == "option"))
            output.Field(FileProto.OptionDependency, import.Path);
        return output.ToArray();
    }

    private BinaryOutput EncodeMessage(ProtoMessage message)
    {
        var output = new BinaryOutput().Field(MessageProto.Name, message.Name);

        // Each optional field of proto3 has a oneof of its own, after the real ones.
        var oneofs = message.Oneofs.ToList();
        var indexByOneof = oneofs.Index().ToDictionary(oneof => oneof.Item, oneof => oneof.Index);
        foreach (var field in message.Fields)
        {
            int? oneofIndex = null;
            if (IsProto3Optional(field))
            {
                oneofs.Add(new() { Name = "_" + field.Name });
                oneofIndex = oneofs.Count - 1;
            }
            else if (field.Oneof is not null)
            {
                oneofIndex = indexByOneof[field.Oneof];
            }

            output.Field(MessageProto.Field, EncodeField(field, message, oneofIndex).Written);
        }

        foreach (var inner in message.Messages)
            output.Field(MessageProto.NestedType, EncodeMessage(inner).Written);
        foreach (var type in message.Enums)
            output.Field(MessageProto.EnumType, EncodeEnum(type).Written);
        // A range that ends at the largest field number extends to the largest extension number that this message
        // allows.
        var ranges = message.ExtensionRanges.ConvertAll(range =>
            range.To == ProtoField.NumberMax ? (range.From, message.ExtensionMax) : range
        );
        AddRanges(output, MessageProto.ExtensionRange, ranges, endAdjustment: 1);
        foreach (var field in message.Extensions)
            output.Field(MessageProto.Extension, EncodeField(field, message, null).Written);
        AddOptions(output, MessageProto.Options, "Message", message, message);
        foreach (var oneof in oneofs)
        {
            var encoded = new BinaryOutput().Field(OneofProto.Name, oneof.Name);
            output.Field(
                MessageProto.OneofDecl,
                AddOptions(encoded, OneofProto.Options, "Oneof", oneof, message).Written
            );
        }

        AddRanges(output, MessageProto.ReservedRange, message.Reserved.Ranges, endAdjustment: 1);
        foreach (var name in message.Reserved.Names)
            output.Field(MessageProto.ReservedName, name);
        return output.Field(MessageProto.Visibility, VisibilityOf(message));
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
            .Field(FieldProto.Name, field.Name)
            .Field(FieldProto.Extendee, field.Extendee?.FullName)
            .Field(FieldProto.Number, field.Number)
            .Field(FieldProto.Label, label)
            .Field(FieldProto.Type, type)
            .Field(FieldProto.TypeName, field.Type.Target is null ? null : field.Type.FullName)
            .Field(FieldProto.DefaultValue, DefaultValueText(field));
        return AddOptions(output, FieldProto.Options, "Field", field, scope)
            .Field(FieldProto.OneofIndex, oneofIndex)
            .Field(FieldProto.JsonName, field.Option("json_name")?.DecodeUtf8() ?? ProtoField.CamelCase(field.Name))
            .Field(FieldProto.Proto3Optional, IsProto3Optional(field) ? 1 : (long?)null);
    }

    private BinaryOutput EncodeEnum(ProtoEnum type)
    {
        var output = new BinaryOutput().Field(EnumProto.Name, type.Name);
        foreach (var value in type.Values)
        {
            var encoded = new BinaryOutput()
                .Field(EnumValueProto.Name, value.Name)
                .Field(EnumValueProto.Number, value.Number);
            output.Field(
                EnumProto.Value,
                AddOptions(encoded, EnumValueProto.Options, "EnumValue", value, type).Written
            );
        }

        AddOptions(output, EnumProto.Options, "Enum", type, type);
        AddRanges(output, EnumProto.ReservedRange, type.Reserved.Ranges, endAdjustment: 0);
        foreach (var name in type.Reserved.Names)
            output.Field(EnumProto.ReservedName, name);
        return output.Field(EnumProto.Visibility, VisibilityOf(type));
    }

    private BinaryOutput EncodeService(ProtoService service)
    {
        var output = new BinaryOutput().Field(ServiceProto.Name, service.Name);
        foreach (var method in service.Methods)
        {
            var encodedMethod = new BinaryOutput()
                .Field(MethodProto.Name, method.Name)
                .Field(MethodProto.InputType, method.Input.Type.FullName)
                .Field(MethodProto.OutputType, method.Output.Type.FullName);
            AddOptions(encodedMethod, MethodProto.Options, "Method", method, file);
            if (method.Input.IsStream)
                encodedMethod.Field(MethodProto.ClientStreaming, 1);
            if (method.Output.IsStream)
                encodedMethod.Field(MethodProto.ServerStreaming, 1);
            output.Field(ServiceProto.Method, encodedMethod.Written);
        }

        return AddOptions(output, ServiceProto.Options, "Service", service, file);
    }

    private static string? DefaultValueText(ProtoField field)
    {
        if (field.Option("default") is not { } defaultValue)
            return null;

        return field.Kind switch
        {
            "bytes" => ProtoPrinter.Escape(defaultValue.ToBytes(), keepsUnicode: false),
            "string" => defaultValue.DecodeUtf8(),
            _ => ProtoTokens.ParseInteger(defaultValue.Text)?.ToString(CultureInfo.InvariantCulture)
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
            ? output.Field(number, bytes)
            : output;

    /// <summary>Writes ranges. The adjustment is 1 where the descriptor's end is exclusive, as in a message.</summary>
    private static void AddRanges(BinaryOutput output, int number, List<(int From, int To)> ranges, int endAdjustment)
    {
        foreach (var (from, to) in ranges)
            output.Field(
                number,
                new BinaryOutput().Field(RangeProto.Start, from).Field(RangeProto.End, to + endAdjustment).Written
            );
    }
}
