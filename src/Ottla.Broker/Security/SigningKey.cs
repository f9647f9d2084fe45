using System.Text.Json;
using Microsoft.IdentityModel.Tokens;

namespace Ottla.Broker.Security;

/// <summary>A public key of an identity provider.</summary>
/// <param name="Key">Verifies signatures.</param>
/// <param name="Published">The key as the provider describes it.</param>
internal sealed record SigningKey(AsymmetricSecurityKey Key, JsonWebKey Published)
{
    /// <summary>RFC 7518, section 3.3.</summary>
    public const int RsaBitsMin = 2_048;

    /// <summary>Returns the RSA and EC signature keys of a JSON Web Key Set, which may have none.</summary>
    /// <exception cref="JsonException">The text is not a key set.</exception>
    public static SigningKey[] ReadSet(string json, KeyUse use)
    {
        // The library would read an error response as an empty set, which withdraws all keys.
        using var document = JsonDocument.Parse(json);
        if (!document.RootElement.TryGetProperty("keys", out var list) || list.ValueKind != JsonValueKind.Array)
            throw new JsonException();
        var keys = new JsonWebKeySet(json).Keys.Where(key => use != KeyUse.Signature || key.Use == "sig").ToList();
        // The library skips a key that has another use.
        if (use == KeyUse.Any)
            keys.ForEach(key => key.Use = null);

        // Each key is converted in a set of its own, so that the result stays paired with its description.
        return
        [
            .. from published in keys
            from key in new JsonWebKeySet { Keys = { published } }
                .GetSigningKeys()
                .OfType<AsymmetricSecurityKey>()
            select new SigningKey(key, published),
        ];
    }

    /// <summary>Whether RFC 7518 and the provider allow this key for a token's algorithm.</summary>
    public bool Allows(string algorithm)
    {
        if (Published.KeyOps.Count > 0 && !Published.KeyOps.Contains("verify"))
            return false;
        return algorithm switch
        {
            "ES256" => Published.Crv == JsonWebKeyECTypes.P256,
            "ES384" => Published.Crv == JsonWebKeyECTypes.P384,
            "ES512" => Published.Crv == JsonWebKeyECTypes.P521,
            _ => Key.KeySize >= RsaBitsMin,
        };
    }
}
