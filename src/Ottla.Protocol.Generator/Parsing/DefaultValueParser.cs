using System.Globalization;
using Ottla.Protocol.Generator.Model;

namespace Ottla.Protocol.Generator.Parsing;

/// <summary>Validates a default value against its field's type and converts it to a C# expression.</summary>
internal static class DefaultValueParser
{
    /// <returns>Null if the field uses its type's default.</returns>
    public static string? Read(Token? token, ParsedType type, ProblemList problems)
    {
        if (token is not { } defaultToken)
            return null;
        if (defaultToken.Text == "null")
        {
            if (!type.NullableVersions.IsEmpty)
                return "null";
            problems.Add(
                Diagnostics.BadDefault,
                defaultToken,
                "null by default, but the field cannot be null; mark its type with '?'"
            );
            return null;
        }
        var (isValid, text) = type.IsArray ? (false, null) : ParseScalar(type.Scalar, defaultToken.Text);
        if (!isValid)
            problems.Add(
                Diagnostics.BadDefault,
                defaultToken,
                $"'{defaultToken.Text}' is no default of {Describe(type)}"
            );
        return text;
    }

    /// <summary>
    /// Returns whether the text is valid for the type, and its C# literal. The literal is null for the type's own
    /// default.
    /// </summary>
    private static (bool IsValid, string? Text) ParseScalar(Scalar scalar, string text)
    {
        switch (scalar)
        {
            case Scalar.Bool:
                return (text is "true" or "false", text == "true" ? "true" : null);
            case Scalar.Int8:
                return ParseInteger(text, sbyte.MinValue, sbyte.MaxValue, "");
            case Scalar.Int16:
                return ParseInteger(text, short.MinValue, short.MaxValue, "");
            case Scalar.Int32:
                return ParseInteger(text, int.MinValue, int.MaxValue, "");
            case Scalar.UInt16:
                return ParseInteger(text, ushort.MinValue, ushort.MaxValue, "");
            case Scalar.UInt32:
                return ParseInteger(text, uint.MinValue, uint.MaxValue, "u");
            case Scalar.Int64:
                return ParseInteger(text, long.MinValue, long.MaxValue, "L");
            default:
                return (false, null);
        }
    }

    private static (bool IsValid, string? Text) ParseInteger(string text, long min, long max, string suffix)
    {
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value))
            return (false, null);
        if (value < min || value > max)
            return (false, null);
        return (true, value == 0 ? null : value.ToString(CultureInfo.InvariantCulture) + suffix);
    }

    private static string Describe(ParsedType type)
    {
        if (type.IsArray)
            return "an array (only null is)";

        var scalarName = type.Scalar.ToString().ToLowerInvariant();
        var typeName = type.StructureName.Length > 0 ? type.StructureName : scalarName;
        return type.Scalar switch
        {
            Scalar.Bool => "a bool: true or false",
            Scalar.Int8 or Scalar.Int16 or Scalar.Int32 or Scalar.Int64 or Scalar.UInt16 or Scalar.UInt32 =>
                $"{scalarName}: a whole number within its range",
            _ => $"{typeName} (only null is, where it is nullable)",
        };
    }
}
