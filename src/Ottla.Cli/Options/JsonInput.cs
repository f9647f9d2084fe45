using System.Globalization;
using System.Text.Json;

namespace Ottla.Cli.Options;

/// <summary>
/// Reads the JSON files of the tools. Every method throws <see cref="InputFileException"/> with the line of the fault.
/// </summary>
internal static class JsonInput
{
    public static JsonItem Read(string path, CliContext context) =>
        InputFile.ReadText(path, context, text => JsonItem.Parse(path, text));

    /// <summary>The version field is optional, and 1 is the only version.</summary>
    public static void CheckVersion(JsonItem root)
    {
        if (Find(root, "version") is { } version && Long(version) != 1)
            throw version.Error($"Not supported version field value {version.Text}");
    }

    /// <summary>A field of an object; null if it is absent.</summary>
    public static JsonItem? Find(JsonItem owner, string name) =>
        owner.Children.FirstOrDefault(child => child.Name == name);

    public static IReadOnlyList<JsonItem> List(JsonItem owner, string name) =>
        Expect(Field(owner, name), JsonTokenType.StartArray, "an array").Children;

    public static string Text(JsonItem owner, string name) => Text(Field(owner, name));

    /// <summary>
    /// Returns a string value without surrounding whitespace, because the strings in these files are topic names and
    /// directories.
    /// </summary>
    public static string Text(JsonItem item) => Expect(item, JsonTokenType.String, "a string").Text.Trim();

    public static int Int(JsonItem owner, string name) => Int(Field(owner, name));

    public static int Int(JsonItem item)
    {
        var value = Long(item);
        return value is >= int.MinValue and <= int.MaxValue ? (int)value : throw Mismatch(item, "a 32-bit integer");
    }

    public static long Long(JsonItem owner, string name) => Long(Field(owner, name));

    /// <summary>A measured quantity: a number from 0 to 10^15.</summary>
    public static double NonNegativeNumber(JsonItem item)
    {
        var text = Expect(item, JsonTokenType.Number, "a number").Text;
        var value = double.Parse(text, CultureInfo.InvariantCulture);
        return value is >= 0 and <= 1e15 ? value : throw Mismatch(item, "from 0 to 1e15");
    }

    /// <summary>
    /// Accepts `3.0` as an integer. Rejects a number with an exponent, because it may have been rounded.
    /// </summary>
    private static long Long(JsonItem item)
    {
        const NumberStyles Styles = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;
        var text = Expect(item, JsonTokenType.Number, "a number").Text;
        return long.TryParse(text, Styles, CultureInfo.InvariantCulture, out var value)
            ? value
            : throw Mismatch(item, "a 64-bit integer");
    }

    public static JsonItem Field(JsonItem owner, string name) =>
        Find(Expect(owner, JsonTokenType.StartObject, $"an object with the field `{name}`"), name)
        ?? throw owner.Error($"No such field exists: `{name}`. This field is required.");

    private static JsonItem Expect(JsonItem item, JsonTokenType kind, string expected) =>
        item.Kind == kind ? item : throw Mismatch(item, expected);

    private static InputFileException Mismatch(JsonItem item, string expected)
    {
        var found = item.Kind switch
        {
            JsonTokenType.String => $"the string \"{item.Text}\"",
            JsonTokenType.StartArray => "an array",
            JsonTokenType.StartObject => "an object",
            _ => item.Text,
        };
        return item.Error(
            $"{(item.Name is null ? "The value" : $"The field `{item.Name}`")} must be {expected}, not {found}"
        );
    }
}
