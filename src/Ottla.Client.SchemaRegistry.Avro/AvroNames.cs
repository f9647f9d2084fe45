using System.Text.Json.Nodes;
using Avro;
using Avro.IO;

namespace Ottla.Client.SchemaRegistry;

/// <summary>The full names by which Avro's record types are told apart.</summary>
internal static class AvroNames
{
    /// <summary>The longest encoding of a union's index.</summary>
    private const int UnionIndexBytesMax = 10;

    /// <summary>Apache.Avro shows a schema's aliases only in its text.</summary>
    public static IEnumerable<string> WithAliases(NamedSchema schema)
    {
        var aliases = JsonNode.Parse(schema.ToString())!["aliases"] as JsonArray ?? [];
        var prefix = string.IsNullOrEmpty(schema.Namespace) ? "" : $"{schema.Namespace}.";
        var fullNames = aliases
            .Select(alias => $"{alias}")
            .Select(alias => alias.Contains('.') ? alias : prefix + alias);
        return fullNames.Prepend(schema.Fullname);
    }

    /// <summary>
    /// The name of the schema, or of the payload's branch if it is a union. Null for a primitive type.
    /// </summary>
    public static string? OfRecord(ReadOnlyMemory<byte> payload, Schema written)
    {
        if (written is not UnionSchema union)
            return (written as NamedSchema)?.Fullname;

        using var start = new MemoryStream(payload[..Math.Min(payload.Length, UnionIndexBytesMax)].ToArray());
        var index = new BinaryDecoder(start).ReadUnionIndex();
        if (index < 0 || index >= union.Count)
            throw new FormatException($"The record names the branch {index} of a union with {union.Count} branches.");
        return (union[index] as NamedSchema)?.Fullname;
    }

    /// <summary>
    /// Gives the writer's records with these names the reader's name, because Avro resolves only schemas of one name.
    /// </summary>
    public static Schema Rename(Schema written, IReadOnlyList<string> names, RecordSchema expected) =>
        written switch
        {
            RecordSchema record when names.Contains(record.Fullname) => RecordSchema.Create(
                expected.Name,
                record.Fields,
                expected.Namespace
            ),
            UnionSchema union when names.Count > 0 => RenameBranches(union, names, expected),
            _ => written,
        };

    private static UnionSchema RenameBranches(UnionSchema union, IReadOnlyList<string> names, RecordSchema expected)
    {
        // The branches are replaced afterwards, because a new union refuses two with the same name.
        var renamed = UnionSchema.Create([.. union.Schemas]);
        for (var index = 0; index < union.Count; index++)
            renamed.Schemas[index] = Rename(union[index], names, expected);
        return renamed;
    }
}
