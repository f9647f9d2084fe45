using Ottla.RecordSets.Filters;

namespace Ottla.RecordSets.Masking;

public enum RecordPart
{
    Key,
    Value,
    Header,
}

/// <summary>A field to mask, named as in a filter.</summary>
/// <param name="Path">The names after `key` or `value`, or the one name of a header.</param>
/// <param name="IsOptional">Whether a record may lack it. Otherwise a mistyped name would mask nothing.</param>
public sealed record MaskedField(string Name, RecordPart Part, string[] Path, bool IsOptional)
{
    /// <exception cref="RecordSetException">The name is invalid.</exception>
    public static MaskedField Parse(string name, bool isOptional)
    {
        var field = new FilterScanner(name).FieldAt(0);
        var isWholeName = field is not null && field.End == name.Length && !field.Path.Contains("");
        return (isWholeName ? field : null) switch
        {
            { Name: "headers", Path.Length: > 0 } header => new(
                name,
                RecordPart.Header,
                [string.Join('.', header.Path)],
                isOptional
            ),
            { Name: "key" } key => new(name, RecordPart.Key, key.Path, isOptional),
            { Name: "value" } value => new(name, RecordPart.Value, value.Path, isOptional),
            _ => throw new RecordSetException(
                $"Cannot mask '{name}'. Name one field, such as key, value.customer.email or headers.user."
            ),
        };
    }

    internal InvalidDataException MissingError() =>
        new($"it has no {Name}. If only some records have that field, name it with --mask-if-present");
}
