using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.RecordSets.Masking;

/// <summary>Replaces fields in one JSON text, and keeps every other byte.</summary>
/// <remarks>
/// A path goes through each item of an array, unless it has an index there. An object or an array is masked value by
/// value, and keeps its member names. Null stays null, and a boolean becomes false. A value that several paths name is
/// replaced once, so that it gets the same pseudonym as elsewhere.
/// </remarks>
/// <param name="unseen">The fields that this text has are removed from it.</param>
internal sealed class JsonMask(ReadOnlyMemory<byte> json, Pseudonyms pseudonyms, HashSet<MaskedField> unseen)
{
    private readonly ArrayBufferWriter<byte> _output = new(json.Length + 1);
    private int _copiedUpTo;

    /// <exception cref="InvalidDataException">The text is not JSON, or lacks a field that is required.</exception>
    public ReadOnlyMemory<byte> Apply(IEnumerable<MaskedField> fields)
    {
        try
        {
            var reader = new Utf8JsonReader(json.Span, new() { MaxDepth = SchemaLimits.ValueDepthMax });
            reader.Read();
            Visit(ref reader, [.. fields.Select(field => new PathPosition(field, Depth: 0))]);
            // This throws if anything follows the value.
            reader.Read();
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            throw new InvalidDataException("it is not valid JSON", invalid);
        }

        _output.Write(json.Span[_copiedUpTo..]);
        return _output.WrittenMemory;
    }

    private static void RequireOptional(IEnumerable<PathPosition> missing)
    {
        if (missing.FirstOrDefault(position => !position.Field.IsOptional) is { } required)
            throw required.Field.MissingError();
    }

    private void Visit(ref Utf8JsonReader reader, List<PathPosition> positions)
    {
        if (positions.Count == 0)
            reader.Skip();
        else if (positions.Exists(position => position.IsAtEnd))
            ReplaceWithAllInside(ref reader, positions);
        else if (reader.TokenType == JsonTokenType.StartObject)
            VisitMembers(ref reader, positions);
        else if (reader.TokenType == JsonTokenType.StartArray)
            VisitItems(ref reader, positions);
        else if (reader.TokenType != JsonTokenType.Null)
            RequireOptional(positions);
    }

    private void VisitMembers(ref Utf8JsonReader reader, List<PathPosition> positions)
    {
        List<PathPosition> missing = [.. positions];
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            List<PathPosition> inside = [];
            foreach (var position in positions)
            {
                if (!reader.ValueTextEquals(position.NextName))
                    continue;
                missing.Remove(position);
                inside.Add(position.Advance());
            }

            reader.Read();
            Visit(ref reader, inside);
        }

        RequireOptional(missing);
    }

    private void VisitItems(ref Utf8JsonReader reader, List<PathPosition> positions)
    {
        List<PathPosition> missing = [.. positions.Where(position => position.NextIndex is not null)];
        for (var index = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; index++)
        {
            List<PathPosition> inside = [];
            foreach (var position in positions)
            {
                if (position.NextIndex is null)
                    inside.Add(position);
                else if (position.NextIndex == index && missing.Remove(position))
                    inside.Add(position.Advance());
            }

            Visit(ref reader, inside);
        }

        RequireOptional(missing);
    }

    private void ReplaceWithAllInside(ref Utf8JsonReader reader, List<PathPosition> positions)
    {
        unseen.ExceptWith(positions.Select(position => position.Field));
        ReplaceAll(ref reader);
    }

    private void ReplaceAll(ref Utf8JsonReader reader)
    {
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
        {
            ReplaceToken(ref reader);
            return;
        }

        var depth = reader.CurrentDepth;
        while (reader.Read() && reader.CurrentDepth > depth)
            ReplaceToken(ref reader);
    }

    private void ReplaceToken(ref Utf8JsonReader reader)
    {
        var replacement = reader.TokenType switch
        {
            JsonTokenType.String => $"\"{pseudonyms.OfText(reader.GetString()!)}\"",
            JsonTokenType.Number => pseudonyms.OfNumber(Encoding.UTF8.GetString(reader.ValueSpan)),
            JsonTokenType.True => "false",
            _ => null,
        };
        if (replacement is null)
            return;
        _output.Write(json.Span[_copiedUpTo..(int)reader.TokenStartIndex]);
        Encoding.UTF8.GetBytes(replacement, _output);
        _copiedUpTo = (int)reader.BytesConsumed;
    }

    /// <param name="Depth">How many names of the field's path lead to the current value.</param>
    private sealed record PathPosition(MaskedField Field, int Depth)
    {
        public bool IsAtEnd => Depth == Field.Path.Length;

        public string NextName => Field.Path[Depth];

        public int? NextIndex =>
            int.TryParse(NextName, NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : null;

        public PathPosition Advance() => this with { Depth = Depth + 1 };
    }
}
