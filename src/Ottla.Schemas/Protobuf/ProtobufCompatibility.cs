using Ottla.Schemas.Text;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Checks whether a reader's .proto file can read the data of a writer's. It applies the rules that Confluent
/// publishes, which follow "Updating A Message Type" in Protobuf's language guide. The <see cref="Comparison"/>
/// collects the incompatibilities.
/// </summary>
/// <remarks>
/// Fields are matched by number, because their names are not on the wire. A oneof is a set of fields of which at most
/// one has a value.
/// </remarks>
internal sealed class ProtobufCompatibility(Comparison comparison)
{
    public void Compare(ProtoFile reader, ProtoFile writer)
    {
        // A file's FullName is its package.
        if (reader.FullName != writer.FullName)
            ReportDifference(
                "PACKAGE_CHANGED",
                path: "package",
                what: "package",
                $"'{reader.FullName}'",
                $"'{writer.FullName}'"
            );
        else
            CompareScopes(reader, writer);
    }

    private void CompareScopes(ProtoScope reader, ProtoScope writer)
    {
        var readerMessages = reader.Messages.ToDictionary(message => message.Name);
        foreach (var writerMessage in writer.Messages.Where(message => !message.IsMapEntry))
        {
            if (readerMessages.TryGetValue(writerMessage.Name, out var readerMessage))
            {
                CompareMessages(readerMessage, writerMessage);
                CompareScopes(readerMessage, writerMessage);
            }
            else
            {
                comparison.Report(
                    "MESSAGE_REMOVED",
                    writerMessage.FullName,
                    $"the message of {comparison.WriterLabel} is missing in {comparison.ReaderLabel}"
                );
            }
        }
    }

    /// <summary>Compares each pair only once, so that the comparison ends on recursive messages.</summary>
    private void CompareMessages(ProtoMessage reader, ProtoMessage writer) =>
        comparison.CompareOnce(reader, writer, () =>
        {
            CompareReaderFields(reader, writer);
            ReportRemovedFields(reader, writer);
            foreach (var oneof in reader.Fields.Where(field => field.Oneof is not null).GroupBy(field => field.Oneof!))
                CompareOneof(oneof, reader, writer);
        });

    private void CompareReaderFields(ProtoMessage reader, ProtoMessage writer)
    {
        foreach (var field in reader.Fields)
        {
            var writerField = writer.FieldsByNumber.GetValueOrDefault(field.Number);
            if (field.IsRequired && writerField is not { IsRequired: true })
                comparison.Report(
                    "REQUIRED_FIELD_ADDED",
                    PathOf(reader, field),
                    $"field {field.Number} is required in {comparison.ReaderLabel} but not in {comparison.WriterLabel}"
                );
            if (writerField is not null && !IsSameScalar(field, writerField))
                CompareFields(field, writerField, PathOf(reader, field));
        }
    }

    /// <summary>
    /// Reports the writer's fields that the reader lacks, if they are required or their oneof still exists. Other
    /// fields may be removed.
    /// </summary>
    private void ReportRemovedFields(ProtoMessage reader, ProtoMessage writer)
    {
        // One of the writer's oneofs still exists if the reader has a oneof with its name. It also does if it was only
        // renamed, so that one of its fields is still in some oneof of the reader.
        var fieldsStillInOneof = writer.Fields.Where(field =>
            field.Oneof is not null && reader.FieldsByNumber.GetValueOrDefault(field.Number)?.Oneof is not null
        );
        var remainingOneofs = reader
            .Oneofs.Select(oneof => oneof.Name)
            .Concat(fieldsStillInOneof.Select(field => field.Oneof!.Name))
            .ToHashSet();
        foreach (var field in writer.Fields.Where(field => !reader.FieldsByNumber.ContainsKey(field.Number)))
        {
            string? code = null;
            if (field.IsRequired)
                code = "REQUIRED_FIELD_REMOVED";
            else if (field.Oneof is not null && remainingOneofs.Contains(field.Oneof.Name))
                code = "ONEOF_FIELD_REMOVED";
            if (code is not null)
                comparison.Report(
                    code,
                    PathOf(writer, field),
                    $"field {field.Number} of {comparison.WriterLabel} is missing in {comparison.ReaderLabel}"
                );
        }
    }

    /// <summary>
    /// Checks that the writer cannot set two fields of one of the reader's oneofs, because the reader would keep only
    /// one.
    /// </summary>
    private void CompareOneof(IGrouping<ProtoOneof, ProtoField> oneof, ProtoMessage reader, ProtoMessage writer)
    {
        var writerFields = oneof
            .Select(field => writer.FieldsByNumber.GetValueOrDefault(field.Number))
            .OfType<ProtoField>()
            .ToList();
        var existsInWriter = writer.Oneofs.Exists(known => known.Name == oneof.Key.Name);
        var moved = writerFields.FindAll(field => field.Oneof?.Name != oneof.Key.Name);
        // Fields that already shared a oneof in the writer are never set together, so they count as one choice.
        var independentChoices = writerFields.Select(field => field.Oneof ?? (ProtoElement)field).Distinct();

        // An existing oneof may gain none of the writer's fields. A new one may take a single choice.
        var isCompatible = existsInWriter ? moved.Count == 0 : independentChoices.Count() < 2;
        if (isCompatible)
            return;
        comparison.Report(
            existsInWriter ? "FIELD_MOVED_TO_EXISTING_ONEOF" : "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
            PathOf(reader, oneof.Key),
            $"{SchemaException.Excerpt(string.Join(", ", moved.Select(field => field.Name)))} must be set alone in {comparison.ReaderLabel} but not in {comparison.WriterLabel}"
        );
    }

    /// <summary>
    /// Compares two fields with the same number. Only a numeric field may not switch between repeated and singular,
    /// because its repeated form can be packed.
    /// </summary>
    private void CompareFields(ProtoField reader, ProtoField writer, string path)
    {
        if (CompatibilityClassOf(reader) != CompatibilityClassOf(writer))
        {
            var areBothScalar = reader.Message is null && writer.Message is null;
            ReportDifference(
                areBothScalar ? "FIELD_SCALAR_KIND_CHANGED" : "FIELD_KIND_CHANGED",
                path,
                "type",
                reader.Type.Text,
                writer.Type.Text
            );
        }
        else if (reader.IsGroupEncoded != writer.IsGroupEncoded)
            ReportDifference(
                "FIELD_KIND_CHANGED",
                path,
                "message encoding",
                MessageEncodingOf(reader),
                MessageEncodingOf(writer)
            );
        else if (reader.IsRepeated != writer.IsRepeated && reader.IsNumeric)
            ReportDifference(
                "FIELD_NUMERIC_LABEL_CHANGED",
                path,
                "field",
                reader.IsRepeated ? "repeated" : "singular",
                writer.IsRepeated ? "repeated" : "singular"
            );
        else if (HaveDifferentMessageNames(reader, writer))
            ReportDifference(
                "FIELD_NAMED_TYPE_CHANGED",
                path,
                "type",
                reader.Message!.FullName,
                writer.Message!.FullName
            );
        else if (reader.Message is not null)
            CompareMessages(reader.Message, writer.Message!);
    }

    private void ReportDifference(string code, string path, string what, string readerValue, string writerValue) =>
        comparison.Report(
            code,
            path,
            $"the {what} is {readerValue} in {comparison.ReaderLabel} but {writerValue} in {comparison.WriterLabel}"
        );

    /// <summary>
    /// Maps are exempt, because a map's entry type is named after its field, and a field may be renamed.
    /// </summary>
    private static bool HaveDifferentMessageNames(ProtoField reader, ProtoField writer) =>
        reader.Message is not null
        && !reader.IsMap
        && !writer.IsMap
        && reader.Message.NameInPackage != writer.Message!.NameInPackage;

    private static bool IsSameScalar(ProtoField reader, ProtoField writer) =>
        reader.Message is null && reader.Kind == writer.Kind && reader.IsRepeated == writer.IsRepeated;

    private static string MessageEncodingOf(ProtoField field) => field.IsGroupEncoded ? "DELIMITED" : "LENGTH_PREFIXED";

    private static string PathOf(ProtoMessage message, ProtoElement member) => $"{message.FullName}.{member.Name}";

    /// <summary>Returns a name that is the same for all types that can replace each other on the wire.</summary>
    private static string CompatibilityClassOf(ProtoField field) =>
        field.Kind switch
        {
            "int32" or "uint32" or "int64" or "uint64" or "bool" or "enum" => "varint",
            "sint32" or "sint64" => "zigzag",
            "sfixed32" => "fixed32",
            "sfixed64" => "fixed64",
            "string" => "bytes",
            var kind => kind,
        };
}
