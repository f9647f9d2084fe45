using System.Globalization;

namespace Ottla.Configuration.Settings;

/// <summary>A shared access signature (SAS): a signed URL query that grants access for a limited time.</summary>
internal sealed class AzureSasToken
{
    public const string Rule = "a SAS token must be only the query of a URL, such as sv=...&sp=..., with its signature";

    private AzureSasToken(string query) => Query = query;

    /// <summary>The token without a leading question mark.</summary>
    public string Query { get; }

    /// <summary>It is null if a stored access policy on the server sets the expiry time.</summary>
    public DateTimeOffset? ExpiresAt =>
        DateTimeOffset.TryParse(Field("se"), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time
            : null;

    /// <summary>Returns null if the text is not a SAS token.</summary>
    public static AzureSasToken? Parse(string text)
    {
        var token = new AzureSasToken(text.TrimStart('?'));
        var isQuery = !token.Query.Any(letter => letter is <= ' ' or '?' or '#' or '"' or '\'');
        return isQuery && !string.IsNullOrEmpty(token.Field("sig")) ? token : null;
    }

    private string? Field(string name)
    {
        var field = Array.Find(Query.Split('&'), field => field.StartsWith(name + "=", StringComparison.Ordinal));
        return field is null ? null : Uri.UnescapeDataString(field[(name.Length + 1)..]);
    }
}
