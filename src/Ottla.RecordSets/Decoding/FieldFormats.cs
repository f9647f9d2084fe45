using Ottla.Client.Consuming;
using Ottla.Schemas.KafkaFormats;
using Ottla.Schemas.Remote;

namespace Ottla.RecordSets.Decoding;

/// <summary>The formats that the user has chosen for keys and values. Null stands for the automatic choice.</summary>
public readonly record struct FieldFormats(IFieldFormat? Key, IFieldFormat? Value)
{
    public IFieldFormat? Of(bool isKey) => isKey ? Key : Value;

    /// <summary>
    /// Returns the schema ID of a record's key or value. A field for which a format was chosen has none. Neither has a
    /// field that begins like the ID 0 or a negative one, as small binary numbers do.
    /// </summary>
    public FramedField? FindSchemaId(ConsumedRecord record, bool isKey)
    {
        if (Of(isKey) is not null || (isKey ? record.Key : record.Value) is not { } bytes)
            return null;
        if (FramedField.Of(bytes, record.Headers, isKey) is not { } framed || framed.Id.Id <= 0)
            return null;
        return framed with { Topic = record.Topic };
    }

    /// <summary>Parses a name such as `long` or `time-window.long`. Returns null if it is empty.</summary>
    /// <exception cref="RecordSetException">The name is unknown.</exception>
    public static IFieldFormat? Parse(string? name)
    {
        if (string.IsNullOrEmpty(name))
            return null;

        var parts = name.Split('.', 2);
        WindowLayout? layout = parts[0] switch
        {
            "time-window" => WindowLayout.Time,
            "session-window" => WindowLayout.Session,
            "window-store" => WindowLayout.Store,
            _ => null,
        };
        if (layout is null)
            return ParseScalar(name);
        return new WindowedKeyFormat(layout.Value, parts is [_, var inner] ? ParseScalar(inner) : null);
    }

    private static IFieldFormat ParseScalar(string name) =>
        name switch
        {
            "short" => NumberFormat.Short,
            "int" => NumberFormat.Integer,
            "long" => NumberFormat.Long,
            "float" => NumberFormat.Float,
            "double" => NumberFormat.Double,
            "uuid" => new UuidFormat(isBinary: true),
            "uuid-text" => new UuidFormat(isBinary: false),
            _ => throw new RecordSetException(
                $"Unknown format '{name}'. Use short, int, long, float, double, uuid, uuid-text, "
                    + "time-window, session-window or window-store."
            ),
        };
}
