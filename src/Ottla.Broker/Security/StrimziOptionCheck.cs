namespace Ottla.Broker.Security;

/// <summary>Refuses each option of Strimzi's validator that Ottla cannot apply, so that none is ignored.</summary>
internal static class StrimziOptionCheck
{
    public const string Introspection = "introspection.endpoint.uri";
    public const string NeedsJwt = "Ottla verifies only signed JWTs, with the keys from oauth.jwks.endpoint.uri";

    private static readonly string[] _applied =
    [
        "jwks.endpoint.uri",
        "jwks.expiry.seconds",
        "jwks.refresh.seconds",
        "jwks.refresh.min.pause.seconds",
        "jwks.ignore.key.use",
        "valid.issuer.uri",
        "check.issuer",
        "check.audience",
        "check.access.token.type",
        "validation.skip.type.check",
        "client.id",
        "client.secret",
        "server.bearer.token",
        "server.bearer.token.location",
        "username.claim",
        "username.prefix",
        "fallback.username.claim",
        "fallback.username.prefix",
        "force.jsonpath.username.extraction",
        "groups.claim",
        "groups.claim.delimiter",
        "connect.timeout.seconds",
        "read.timeout.seconds",
        "include.accept.header",
        "fail.fast",
        "access.token.is.jwt",
        "tokens.not.jwt",
        "enable.metrics",
        "config.id",
    ];

    /// <summary>The plug-in does not use these to verify a JWT either. Most are for its login as a client.</summary>
    private static readonly string[] _withoutEffect =
    [
        "valid.token.type",
        "http.retries",
        "http.retry.pause.millis",
        "token.endpoint.uri",
        "scope",
        "audience",
        "max.token.expiry.seconds",
        "client.credentials.grant.type",
        "crypto.provider.bouncycastle",
        "crypto.provider.bouncycastle.position",
    ];

    private static readonly Dictionary<string, string> _reasonsByUnsupported = new()
    {
        [Introspection] = NeedsJwt,
        ["userinfo.endpoint.uri"] = "Ottla reads the user's name only from the token",
        ["custom.claim.check"] =
            "Ottla evaluates no JSONPath filters. To require a role or a group, use oauth.groups.claim with "
            + "ottla.sasl.oauthbearer.allowed.groups",
        ["ssl.secure.random.implementation"] = "Ottla uses the system's random numbers. Remove the option",
    };

    public static string[] TlsOptions { get; } =
    [
        "ssl.truststore.location",
        "ssl.truststore.certificates",
        "ssl.truststore.password",
        "ssl.truststore.type",
        "ssl.endpoint.identification.algorithm",
    ];

    public static void RejectUnsupported(StrimziOptions options)
    {
        foreach (var (option, reason) in _reasonsByUnsupported.Where(entry => options.Has(entry.Key)))
            options.Reject(option, reason);

        string[] known = [.. _applied, .. TlsOptions, .. _withoutEffect, .. _reasonsByUnsupported.Keys];
        foreach (var option in options.ModuleOptions.Except(known))
            options.Reject(option, "Ottla does not support this option. Correct its name or remove it");

        if (options.Switch("access.token.is.jwt") == false)
            options.Reject("access.token.is.jwt", NeedsJwt);
        if (options.Switch("tokens.not.jwt") == true)
            options.Reject("tokens.not.jwt", NeedsJwt);
        if (options.Switch("enable.metrics") == true)
            options.Reject("enable.metrics", "Ottla counts logins, but lacks the plug-in's metrics. Remove the option");
    }

    public static IEnumerable<string> FindIgnored(StrimziOptions options) =>
        _withoutEffect.Where(options.Has).Select(option => StrimziOptions.Prefix + option);
}
