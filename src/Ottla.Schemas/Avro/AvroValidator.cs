using System.Globalization;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Avro;

/// <summary>Checks the namespaces and the defaults of one new schema.</summary>
/// <remarks>
/// As in Avro 1.12, the default of a union can be of any branch, and a logical type has the default of its base.
/// </remarks>
internal sealed class AvroValidator(JsonSource source)
{
    /// <summary>Nested unions of similar records can take exponential time.</summary>
    private const int StepsMax = 2_000_000;

    private int _steps;

    /// <exception cref="SchemaException">The named type is invalid.</exception>
    public void Validate(AvroType type)
    {
        if (type.Namespace.Length > 0 && !type.Namespace.Split('.').All(AvroParser.IsValidName))
        {
            throw source.Error(
                type.Json,
                $"each part of the namespace '{SchemaException.Excerpt(type.Namespace)}' must consist of "
                    + "letters, digits and underscores, and not start with a digit"
            );
        }

        foreach (var field in type.Fields)
        {
            if (field.Default is { } value && !Fits(field.Type, value, depth: 0))
                throw source.Error(
                    value,
                    $"the default of the field {field.Name} is not a value of its type, {field.Type.FullName}"
                );
        }
    }

    private bool Fits(AvroType type, JsonElement value, int depth)
    {
        if (++_steps > StepsMax || depth > SchemaLimits.JsonDepthMax)
            throw source.Error(value, "the default is endless or too complex");
        return (type.Kind, value.ValueKind) switch
        {
            ("null", JsonValueKind.Null) or ("boolean", JsonValueKind.True or JsonValueKind.False) => true,
            ("int", JsonValueKind.Number) => value.TryGetInt32(out _),
            ("long", JsonValueKind.Number) => value.TryGetInt64(out _),

            // Apache Avro for Java also takes a number in a string, which is the only way to write NaN.
            ("float" or "double", _) => double.TryParse(value.ToString(), CultureInfo.InvariantCulture, out _),
            ("string" or "bytes" or "fixed", JsonValueKind.String) => true,
            ("enum", JsonValueKind.String) => type.Symbols.Contains(value.GetString()!),
            ("union", _) => type.Branches.Exists(branch => Fits(branch, value, depth + 1)),
            ("array", JsonValueKind.Array) => value.EnumerateArray().All(item => Fits(type.Items!, item, depth + 1)),
            ("map", JsonValueKind.Object) => value
                .EnumerateObject()
                .All(entry => Fits(type.Items!, entry.Value, depth + 1)),
            ("record" or "error", JsonValueKind.Object) => type.Fields.TrueForAll(FieldFits),
            _ => false,
        };

        bool FieldFits(AvroField field)
        {
            var valueOrDefault = value.TryGetProperty(field.Name, out var own) ? own : field.Default;
            return valueOrDefault is { } item && Fits(field.Type, item, depth + 1);
        }
    }
}
