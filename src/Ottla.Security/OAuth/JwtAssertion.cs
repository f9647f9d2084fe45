using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Ottla.Security.KeyStores;
using Ottla.Security.Settings;

namespace Ottla.Security.OAuth;

/// <summary>
/// The assertion that a client exchanges for a token (RFC 7523): read from a file, or signed with a private key.
/// </summary>
/// <remarks>Files are read for each request, because platforms rotate them.</remarks>
internal sealed class JwtAssertion
{
    private const string Prefix = "sasl.oauthbearer.assertion.";
    private const string AssertionFileProperty = Prefix + "file";
    private const string KeyFileProperty = Prefix + "private.key.file";
    private const string TemplateFileProperty = Prefix + "template.file";

    private readonly SecurityProperties _properties;

    private JwtAssertion(SecurityProperties properties) => _properties = properties;

    /// <summary>Null if the properties configure no assertion.</summary>
    /// <exception cref="SecurityConfigException">A file is not allowed, or cannot be used.</exception>
    public static JwtAssertion? Of(SecurityProperties properties)
    {
        if (properties.Text(AssertionFileProperty) is null && properties.Text(KeyFileProperty) is null)
            return null;
        string[] fileProperties = [AssertionFileProperty, KeyFileProperty, TemplateFileProperty];
        foreach (var name in fileProperties)
        {
            if (properties.Text(name) is not null)
                OAuthEndpoint.RequireAllowed(properties, name, SystemProperties.AllowedFiles);
        }
        var assertion = new JwtAssertion(properties);
        try
        {
            // Create one now, so that a configuration error shows before the first login.
            assertion.ReadOrSign();
            return assertion;
        }
        catch (IOException failure)
        {
            throw properties.Invalid(
                properties.Text(AssertionFileProperty) is null ? KeyFileProperty : AssertionFileProperty,
                failure.Message,
                failure
            );
        }
    }

    /// <exception cref="IOException">A file cannot be read or used.</exception>
    public string ReadOrSign()
    {
        if (_properties.Text(AssertionFileProperty) is not null)
            return ReadFileOfProperty(AssertionFileProperty);
        using var key = ImportKey();
        var template = ReadTemplate();
        var header = template["header"]?.DeepClone() as JsonObject ?? [];
        header["alg"] = key is RSA ? "RS256" : "ES256";
        header["typ"] = "JWT";
        var claims = AddClaims(template["payload"]?.DeepClone() as JsonObject ?? []);
        return JwtText.Write(header, claims, data =>
            key is RSA rsa
                ? rsa.SignData(data, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
                : ((ECDsa)key).SignData(data, HashAlgorithmName.SHA256)
        );
    }

    /// <summary>The optional template file has further fields for the assertion's header and payload.</summary>
    private JsonObject ReadTemplate()
    {
        if (_properties.Text(TemplateFileProperty) is null)
            return [];

        return JwtText.ParseObject(ReadFileOfProperty(TemplateFileProperty))
            ?? throw new IOException($"{_properties[TemplateFileProperty]} is not a JSON object");
    }

    private JsonObject AddClaims(JsonObject claims)
    {
        foreach (var claim in (ReadOnlySpan<string>)["iss", "sub", "aud"])
        {
            if (_properties.Text($"{Prefix}claim.{claim}") is { } value)
                claims[claim] = value;
        }

        var now = _properties.Environment.UnixMs / 1000;
        claims["iat"] = now;
        claims["exp"] = now + _properties.Number(Prefix + "claim.exp.seconds", 300);
        claims["nbf"] = now - _properties.Number(Prefix + "claim.nbf.seconds", 60);
        if (_properties.Bool(Prefix + "claim.jti.include"))
            claims["jti"] = new Guid(_properties.Environment.RandomBytes(16)).ToString();
        return claims;
    }

    private AsymmetricAlgorithm ImportKey()
    {
        try
        {
            return PrivateKeys.Import(
                PrivateKeys.SingleKeyBlock(PemReader.Read(ReadFileOfProperty(KeyFileProperty))),
                _properties.Text(Prefix + "private.key.passphrase")
            );
        }
        catch (KeyStoreException invalid)
        {
            throw new IOException($"cannot load {_properties[KeyFileProperty]}: {invalid.Message}", invalid);
        }
    }

    private string ReadFileOfProperty(string name) =>
        OAuthEndpoint.ReadText(_properties.Environment, _properties[name]!);
}
