namespace Ottla.Security.Sasl;

/// <summary>The start of the first message of SCRAM and OAUTHBEARER (RFC 5801): `n,[a=authorization id],`.</summary>
/// <param name="Length">Its length in the message.</param>
/// <param name="AuthorizationId">Null if the client names none.</param>
internal readonly record struct Gs2Header(int Length, string? AuthorizationId)
{
    /// <summary>No channel binding and no authorization id.</summary>
    public const string Empty = "n,,";

    /// <summary>Null if the header is malformed or asks for channel binding, which Kafka does not have.</summary>
    public static Gs2Header? Parse(string message)
    {
        if (message.StartsWith(Empty, StringComparison.Ordinal))
            return new Gs2Header(Empty.Length, AuthorizationId: null);

        const string idPrefix = "n,a=";
        if (!message.StartsWith(idPrefix, StringComparison.Ordinal))
            return null;
        var closingComma = message.IndexOf(',', idPrefix.Length);
        if (closingComma < 0)
            return null;
        var id = DecodeName(message[idPrefix.Length..closingComma]);
        if (id is null)
            return null;
        return new Gs2Header(Length: closingComma + 1, AuthorizationId: id.Length > 0 ? id : null);
    }

    /// <summary>Escapes the two characters that separate the fields of a SASL message.</summary>
    public static string EncodeName(string name) =>
        name.Replace("=", "=3D", StringComparison.Ordinal).Replace(",", "=2C", StringComparison.Ordinal);

    /// <summary>
    /// Decodes a SASL name. Returns null if it has an equals sign that is not part of a valid escape.
    /// </summary>
    public static string? DecodeName(string encoded)
    {
        var name = encoded.Replace("=2C", ",", StringComparison.Ordinal).Replace("=3D", "=", StringComparison.Ordinal);
        return EncodeName(name) == encoded ? name : null;
    }
}
