using System.Net.Http.Headers;
using Ottla.Security.OAuth;
using Ottla.Security.Settings;
using Ottla.Security.Tls;

namespace Ottla.Broker.Security;

/// <summary>Reads from Strimzi's options how a listener gets its provider's keys.</summary>
internal static class StrimziKeySource
{
    private const string UrlOption = "jwks.endpoint.uri";
    private const string ExpiryOption = "jwks.expiry.seconds";
    private const string TokenFileOption = "server.bearer.token.location";

    /// <param name="isDynamic">
    /// Whether a client has configured the listener. The plug-in has no list of allowed URLs, but without Kafka's, a
    /// client could have the node send a file to any address.
    /// </param>
    /// <exception cref="SecurityConfigException">An option is invalid or missing.</exception>
    public static KeySource Read(StrimziOptions options, bool isDynamic)
    {
        var refreshInterval = options.Seconds("jwks.refresh.seconds", byDefault: 300);
        var lifetime = options.Seconds(ExpiryOption, byDefault: 360);
        if (lifetime - refreshInterval < TimeSpan.FromSeconds(60))
            options.Reject(
                ExpiryOption,
                "it must be at least 60 more than oauth.jwks.refresh.seconds. The defaults are 360 and 300"
            );

        if (options[TokenFileOption] is { } path && !options.Listener.Environment.Files.FileExists(path))
            options.Reject(TokenFileOption, "the file does not exist");

        var name = $"{StrimziOptions.Prefix}{UrlOption} of {options.Source}";
        return new KeySource(name, ReadEndpoint(options, isDynamic), refreshInterval)
        {
            Lifetime = lifetime,
            UnknownKeyPause = options.Seconds("jwks.refresh.min.pause.seconds", byDefault: 1, min: 0),
            Use = options.Switch("jwks.ignore.key.use") == true ? KeyUse.Any : KeyUse.Signature,
            RequiresKeyId = true,
            IsRequiredAtStart = options.Switch("fail.fast") == true,
            Authorize = () => ReadCredential(options),
        };
    }

    private static OAuthEndpoint ReadEndpoint(StrimziOptions options, bool isDynamic)
    {
        if (options.Has(StrimziOptionCheck.Introspection))
            throw options.Invalid(StrimziOptionCheck.Introspection, StrimziOptionCheck.NeedsJwt);
        if (!Uri.TryCreate(options[UrlOption], UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
            throw options.Invalid(UrlOption, "it is required, and must be an http or https URL");
        if (isDynamic)
            OAuthEndpoint.RequireAllowed(AsProperties(options, [UrlOption]), UrlOption, SystemProperties.AllowedUrls);

        var timeout =
            options.Seconds("connect.timeout.seconds", byDefault: 60)
            + options.Seconds("read.timeout.seconds", byDefault: 60);
        return new OAuthEndpoint(url, ReadTls(options, url), timeout, options.Listener.Environment)
        {
            SendsAcceptHeader = options.Switch("include.accept.header") ?? true,
        };
    }

    private static TlsContext? ReadTls(StrimziOptions options, Uri url)
    {
        if (url.Scheme != "https")
        {
            if (options.Has("ssl.truststore.location") || options.Has("ssl.truststore.certificates"))
                options.Reject(UrlOption, "it must be an https URL, because oauth.ssl.truststore.* is set");
            return null;
        }

        try
        {
            return new TlsContext(AsProperties(options, StrimziOptionCheck.TlsOptions));
        }
        catch (SecurityConfigException invalid)
        {
            // The option's name alone would not identify the listener.
            throw new SecurityConfigException(options.Source, $"{invalid.Property}: {invalid.Reason}", invalid);
        }
    }

    private static SecurityProperties AsProperties(StrimziOptions options, string[] names)
    {
        var values = names.ToDictionary(name => StrimziOptions.Prefix + name, name => options[name]);
        return new SecurityProperties(values.GetValueOrDefault, options.Listener.Environment, StrimziOptions.Prefix);
    }

    /// <summary>A token's file is read for each request, because Kubernetes replaces it.</summary>
    private static AuthenticationHeaderValue? ReadCredential(StrimziOptions options)
    {
        var token = options[TokenFileOption] is { } path
            ? OAuthEndpoint.ReadText(options.Listener.Environment, path)
            : options["server.bearer.token"];
        if (token is not null)
            return token.Any(char.IsControl)
                ? throw new IOException("the bearer token has a control character")
                : new("Bearer", token);

        return options.Has("client.id") && options.Has("client.secret")
            ? AccessTokenProvider.BasicAuthorization(options["client.id"], options["client.secret"])
            : null;
    }
}
