using System.Globalization;
using System.Text.Json;
using Ottla.Security.OAuth;

namespace Ottla.Broker.Security;

/// <summary>Finds the name that Strimzi's validator gives a token's user, so that existing ACLs still apply.</summary>
internal sealed class StrimziUserName
{
    private const string Main = "username";
    private const string Fallback = "fallback.username";

    /// <summary>The first claim that has a value names the user.</summary>
    private readonly List<NameClaim> _claims = [];

    public StrimziUserName(StrimziOptions options)
    {
        RequireTogether(options, $"{Fallback}.claim", $"{Main}.claim");
        RequireTogether(options, $"{Fallback}.prefix", $"{Fallback}.claim");
        var main = ReadClaim(options, Main);
        var fallback = ReadClaim(options, Fallback);
        // With any of these options, the plug-in never uses sub, even if it then has to refuse all tokens.
        var isCustomized = fallback is not null || options.Has($"{Main}.prefix") || options.Has($"{Fallback}.prefix");
        if (main is not null)
            _claims = fallback is null ? [main] : [main, fallback];
        else if (!isCustomized)
            _claims = [new NameClaim("sub", Path: null, Prefix: "")];
    }

    public string MissingReason =>
        _claims.Count == 0
            ? "oauth.username.claim is not set, although another option for the user's name is"
            : $"the token has no {string.Join(" or ", _claims.Select(claim => claim.Name))} claim";

    /// <summary>Returns null if the token names no user.</summary>
    /// <exception cref="FormatException">The name is a number that Java may print differently.</exception>
    public string? Find(JsonElement token)
    {
        foreach (var claim in _claims)
        {
            if (claim.TextIn(token) is { Length: > 0 } name)
                return claim.Prefix + name;
        }

        return null;
    }

    private static void RequireTogether(StrimziOptions options, string option, string needed)
    {
        if (options.Has(option) && !options.Has(needed))
            options.Reject(option, $"it needs {StrimziOptions.Prefix}{needed}");
    }

    private static NameClaim? ReadClaim(StrimziOptions options, string kind)
    {
        if (options[$"{kind}.claim"]?.Trim() is not { Length: > 0 } name)
            return null;

        var isPath = options.Switch("force.jsonpath.username.extraction") == true || name.StartsWith('[');
        var path = isPath ? ClaimPath.Parse(name) : null;
        if (isPath && path is null)
            options.Reject($"{kind}.claim", ClaimPath.Rule);
        return new NameClaim(name, path, options[$"{kind}.prefix"] ?? "");
    }

    private sealed record NameClaim(string Name, ClaimPath? Path, string Prefix)
    {
        /// <summary>Only a value that a path selects is trimmed.</summary>
        public string TextIn(JsonElement token)
        {
            if (Path is not null)
                return Path.Find(token) is { } nested ? JwtText.Trim(TextOf(nested)) : "";
            return token.TryGetProperty(Name, out var value) ? TextOf(value) : "";
        }

        private static string TextOf(JsonElement value) =>
            value.ValueKind switch
            {
                JsonValueKind.String => value.GetString()!,
                JsonValueKind.Number => value.GetInt64().ToString(CultureInfo.InvariantCulture),
                JsonValueKind.Array or JsonValueKind.Object => "",
                _ => value.GetRawText(),
            };
    }
}
