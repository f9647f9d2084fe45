using Microsoft.AspNetCore.Http;
using Ottla.Console.Http;
using Ottla.Schemas.KafkaFormats;

namespace Ottla.Console.Records;

/// <summary>The formats that the user has chosen for keys and values. Null stands for the automatic choice.</summary>
internal readonly record struct FieldFormats(IFieldFormat? Key, IFieldFormat? Value)
{
    /// <summary>Reads the query parameters `keyFormat` and `valueFormat`.</summary>
    public static FieldFormats Of(HttpRequest request) =>
        new(Parse(request.Query["keyFormat"]), Parse(request.Query["valueFormat"]));

    /// <summary>Parses a name such as `long` or `time-window.long`. Returns null if it is empty.</summary>
    /// <exception cref="RefusedException">The name is unknown.</exception>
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
            _ => throw new RefusedException(
                $"Unknown format '{name}'. Use short, int, long, float, double, uuid, uuid-text, "
                    + "time-window, session-window or window-store."
            ),
        };
}
