using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Avro;

/// <summary>
/// Checks whether a reader's schema can read all data that a writer's schema allows, by the rules of "Schema
/// Resolution" in the Avro specification. The <see cref="Comparison"/> collects the incompatibilities.
/// </summary>
/// <remarks>
/// Records, enums and `fixed` (a fixed number of bytes) are named types, whose names must match. A union is a choice of
/// types, which are called its branches. The path, such as `$.address.zip`, locates a problem for the user.
/// </remarks>
internal sealed class AvroCompatibility(Comparison comparison)
{
    /// <summary>Compares each pair of types only once, so that the comparison ends on recursive types.</summary>
    public void Compare(AvroType reader, AvroType writer, string path) =>
        comparison.CompareOnce(reader, writer, () => CompareTypes(reader, writer, path));

    private void CompareTypes(AvroType reader, AvroType writer, string path)
    {
        // The writer may have used any branch of its union, so the reader must be able to read each one.
        if (writer.Kind == "union")
            writer.Branches.ForEach(branch => Compare(reader, branch, path));
        else if (reader.Kind == "union")
            CompareBranches(reader, writer, path);
        else if (!KindsMatch(reader, writer))
            ReportDifference("TYPE_MISMATCH", path, "type", reader.FullName, writer.FullName);
        else if (!NamesMatch(reader, writer))
            ReportDifference("NAME_MISMATCH", path, "name", reader.FullName, writer.FullName);
        else
            CompareContents(reader, writer, path);
    }

    /// <summary>Compares two types whose kinds and names match.</summary>
    private void CompareContents(AvroType reader, AvroType writer, string path)
    {
        if (reader.IsRecord)
            CompareFields(reader, writer, path);
        else if (reader.Kind == "enum")
            CompareSymbols(reader, writer, path);
        else if (reader.Items is not null)
            Compare(reader.Items, writer.Items!, path + "[]");
        else if (reader.Size != writer.Size)
            ReportDifference("FIXED_SIZE_MISMATCH", path, "size", reader.Size, writer.Size);
        else
            CompareDecimals(reader, writer, path);
    }

    /// <summary>If both types are decimals, checks that they have the same precision and scale.</summary>
    private void CompareDecimals(AvroType reader, AvroType writer, string path)
    {
        if (reader.Logical?.PrecisionAndScale is not { } readerValue)
            return;
        if (writer.Logical?.PrecisionAndScale is { } writerValue && readerValue != writerValue)
            ReportDifference("DECIMAL_MISMATCH", path, "pair of precision and scale", readerValue, writerValue);
    }

    /// <summary>Checks that at least one branch of the reader's union can read the writer's type.</summary>
    private void CompareBranches(AvroType union, AvroType writer, string path)
    {
        var candidates = union.Branches.FindAll(branch => KindsMatch(branch, writer) && NamesMatch(branch, writer));
        // A trial runs a comparison without reporting its reasons, and returns whether it succeeded.
        if (candidates.Exists(branch => comparison.RunTrial(() => Compare(branch, writer, path))))
            return;
        // No branch is compatible. Repeat the first candidate's comparison to report its reasons.
        if (candidates.Count > 0)
            Compare(candidates[0], writer, path);
        else
            comparison.Report(
                "MISSING_UNION_BRANCH",
                path,
                $"the union in {comparison.ReaderLabel} lacks the type {writer.FullName} of {comparison.WriterLabel}"
            );
    }

    /// <summary>
    /// Checks that each field of the reader either can read the writer's field with its name or alias, or is absent
    /// there and has a default.
    /// </summary>
    private void CompareFields(AvroType reader, AvroType writer, string path)
    {
        // Most versions only append fields, so the leading fields are matched by position. The index by name is built
        // only if a later field needs it.
        var commonPrefixLength = CountLeadingFieldsWithSameName(reader, writer);
        var writerHasOtherFields = commonPrefixLength < writer.Fields.Count;
        Dictionary<string, AvroField>? writerFieldsByName = null;
        for (var at = 0; at < reader.Fields.Count; at++)
        {
            var readerField = reader.Fields[at];
            AvroField? writerField = null;
            if (at < commonPrefixLength)
            {
                writerField = writer.Fields[at];
            }
            else if (writerHasOtherFields || readerField.Aliases.Count > 0)
            {
                writerFieldsByName ??= writer.Fields.ToDictionary(one => one.Name);
                writerField = FindByNameOrAlias(readerField, writerFieldsByName);
            }

            if (writerField is not null)
            {
                if (!IsSamePrimitive(readerField.Type, writerField.Type))
                    Compare(readerField.Type, writerField.Type, $"{path}.{readerField.Name}");
            }
            else if (readerField.Default is null)
            {
                comparison.Report(
                    "READER_FIELD_MISSING_DEFAULT_VALUE",
                    $"{path}.{readerField.Name}",
                    $"the field has no default in {comparison.ReaderLabel} and is missing in {comparison.WriterLabel}"
                );
            }
        }
    }

    private static int CountLeadingFieldsWithSameName(AvroType reader, AvroType writer)
    {
        var countMax = Math.Min(reader.Fields.Count, writer.Fields.Count);
        var count = 0;
        while (count < countMax && reader.Fields[count].Name == writer.Fields[count].Name)
            count++;
        return count;
    }

    private static AvroField? FindByNameOrAlias(AvroField readerField, Dictionary<string, AvroField> writerFields)
    {
        if (writerFields.TryGetValue(readerField.Name, out var withSameName))
            return withSameName;
        foreach (var alias in readerField.Aliases)
        {
            if (writerFields.TryGetValue(alias, out var withFormerName))
                return withFormerName;
        }

        return null;
    }

    private void CompareSymbols(AvroType reader, AvroType writer, string path)
    {
        // The reader replaces unknown symbols with its enum's default.
        if (reader.Json.TryGetProperty("default", out var fallback) && fallback.ValueKind == JsonValueKind.String)
            return;
        var missing = writer.Symbols.Except(reader.Symbols).ToList();
        if (missing.Count == 0)
            return;
        comparison.Report(
            "MISSING_ENUM_SYMBOLS",
            path,
            $"the enum in {comparison.ReaderLabel} has no default and lacks {SchemaException.Excerpt(string.Join(", ", missing))} of {comparison.WriterLabel}"
        );
    }

    private void ReportDifference(string code, string path, string what, object readerValue, object writerValue) =>
        comparison.Report(
            code,
            path,
            $"the {what} is {readerValue} in {comparison.ReaderLabel} but {writerValue} in {comparison.WriterLabel}"
        );

    /// <summary>
    /// Whether both are the same primitive type, or equal unions of them. All schemas share the primitive type objects.
    /// </summary>
    private static bool IsSamePrimitive(AvroType reader, AvroType writer) =>
        reader == writer || (reader.Branches.Count > 0 && reader.Branches.SequenceEqual(writer.Branches));

    private static bool KindsMatch(AvroType reader, AvroType writer) =>
        reader.Kind == writer.Kind || (reader.IsRecord && writer.IsRecord) || IsPromotable(writer.Kind, reader.Kind);

    /// <summary>Whether the specification lets a reader convert the writer's type, such as int to long.</summary>
    private static bool IsPromotable(string writerKind, string readerKind) =>
        writerKind switch
        {
            "int" => readerKind is "long" or "float" or "double",
            "long" => readerKind is "float" or "double",
            "float" => readerKind == "double",
            "string" => readerKind == "bytes",
            "bytes" => readerKind == "string",
            _ => false,
        };

    private static bool NamesMatch(AvroType reader, AvroType writer) =>
        reader.Name == writer.Name || reader.Aliases.Contains(writer.FullName);
}
