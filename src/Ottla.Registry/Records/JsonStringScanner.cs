using System.Runtime.Intrinsics;
using System.Text.Json;
using System.Text.Unicode;

namespace Ottla.Registry.Records;

/// <summary>Finds the end of a JSON string, and validates the string without unescaping it.</summary>
/// <remarks>
/// A stored schema is a JSON string that is full of escaped quotes, for which <see cref="Utf8JsonReader"/> is slow.
/// This class handles the common escapes itself, which speeds up loading the registry, and leaves anything else to that
/// reader.
/// </remarks>
internal static class JsonStringScanner
{
    /// <summary>
    /// Returns the length in bytes of the JSON string at the start of the input, including its quotes.
    /// </summary>
    /// <exception cref="JsonException">There is no valid string; also other exceptions of the JSON reader.</exception>
    public static int LengthOfString(ReadOnlySpan<byte> json)
    {
        if (LengthOfSimpleString(json) is { } length)
            return length;

        var reader = new Utf8JsonReader(json, isFinalBlock: false, default);
        if (!reader.Read() || reader.GetString() is null)
            throw new JsonException("the schema is not a string");

        return (int)reader.BytesConsumed;
    }

    /// <summary>
    /// The fast path. Returns null if the string is invalid, or escapes anything other than quotes, backslashes and
    /// line feeds.
    /// </summary>
    private static int? LengthOfSimpleString(ReadOnlySpan<byte> json)
    {
        if (json.IsEmpty || json[0] != '"')
            return null;

        for (var at = SkipPlainBlocks(json); at < json.Length; at++)
        {
            var isControlCharacter = json[at] < ' ';
            if (isControlCharacter)
                return null;

            if (json[at] == '"')
                return Utf8.IsValid(json[..at]) ? at + 1 : null;

            if (json[at] != '\\')
                continue;

            at++;
            var isCommonEscape = at < json.Length && json[at] is (byte)'"' or (byte)'\\' or (byte)'n';
            if (!isCommonEscape)
                return null;
        }

        return null;
    }

    /// <summary>
    /// Skips the opening quote and then 16-byte blocks, for as long as they have only text, escaped quotes and escaped
    /// line feeds. The returned position is never inside an escape.
    /// </summary>
    private static int SkipPlainBlocks(ReadOnlySpan<byte> json)
    {
        var at = 1;
        for (; at + Vector128<byte>.Count <= json.Length; at += Vector128<byte>.Count)
        {
            // Each mask below has one lane per byte of the block.
            var block = Vector128.Create(json[at..]);
            var precedingBytes = Vector128.Create(json[(at - 1)..]);
            var followsBackslash = Vector128.Equals(precedingBytes, Vector128.Create((byte)'\\'));
            var quotes = Vector128.Equals(block, Vector128.Create((byte)'"'));
            var escapedLineFeeds = followsBackslash & Vector128.Equals(block, Vector128.Create((byte)'n'));

            // An escaped quote or line feed is set in two of the three masks, and cancels out. That leaves unescaped
            // quotes and all other escapes.
            var endOrOtherEscape = followsBackslash ^ quotes ^ escapedLineFeeds;
            var controlCharacters = Vector128.LessThan(block, Vector128.Create((byte)' '));
            if ((endOrOtherEscape | controlCharacters) != Vector128<byte>.Zero)
                break;
        }

        var isInsideEscape = at > 1 && json[at - 1] == '\\';
        return isInsideEscape ? at - 1 : at;
    }
}
