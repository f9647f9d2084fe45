using System.Globalization;

namespace Ottla.Configuration.Settings;

/// <summary>A console user and password hash (PBKDF2 with HMAC-SHA-256).</summary>
/// <remarks>As a text it is `NAME:pbkdf2-sha256:ITERATIONS:SALT:HASH`, the last two in base64.</remarks>
public sealed record ConsoleUser(string Name, int Iterations, byte[] Salt, byte[] Hash)
{
    public const int HashBytes = 32;

    private const string Scheme = "pbkdf2-sha256";
    private const int NameCharsMax = 100;
    private const int SaltBytesMin = 8;
    private const int SaltBytesMax = 64;

    /// <summary>Fewer iterations are too weak, and more would cost seconds of CPU time per login.</summary>
    private const int IterationsMin = 10_000,
        IterationsMax = 10_000_000;

    /// <summary>
    /// Whether the user name is valid. Valid names need no escaping in properties files, headers or logs.
    /// </summary>
    public static bool IsName(string text) =>
        text.Length is > 0 and <= NameCharsMax
        && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-' or '@');

    /// <summary>Parses a user entry. Returns null if it is invalid.</summary>
    public static ConsoleUser? Parse(string text)
    {
        if (text.Split(':') is not [var name, Scheme, var iterations, var salt, var hash] || !IsName(name))
            return null;
        var isNumber = int.TryParse(iterations, NumberStyles.None, CultureInfo.InvariantCulture, out var count);
        if (!isNumber || count is < IterationsMin or > IterationsMax)
            return null;
        if (DecodeBase64(salt) is not { Length: >= SaltBytesMin and <= SaltBytesMax } saltBytes)
            return null;
        if (DecodeBase64(hash) is not { Length: HashBytes } hashBytes)
            return null;
        return new ConsoleUser(name, count, saltBytes, hashBytes);
    }

    public override string ToString() =>
        $"{Name}:{Scheme}:{Iterations}:{Convert.ToBase64String(Salt)}:{Convert.ToBase64String(Hash)}";

    private static byte[]? DecodeBase64(string text)
    {
        var bytes = new byte[SaltBytesMax];
        return Convert.TryFromBase64String(text, bytes, out var count) ? bytes[..count] : null;
    }
}
