using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Ottla.Security.Settings;

namespace Ottla.Security.Sasl;

/// <summary>The client's side of SCRAM (RFC 5802), for a user or a delegation token.</summary>
internal sealed class ScramClient(
    ScramHash hash,
    string user,
    string password,
    bool isToken,
    SecurityEnvironment environment
) : ISaslClient
{
    /// <summary>Kafka allows 16,384. The bound keeps a hostile server from occupying the client for minutes.</summary>
    private const int IterationsMax = 1_000_000;

    /// <summary>
    /// Caches the keys derived from the password. All brokers have the same salt for a user, so the slow derivation
    /// runs only once.
    /// </summary>
    private volatile DerivedKeys? _cachedKeys;

    public string Mechanism => hash.Mechanism;

    public async Task Authenticate(string host, SaslExchange exchange)
    {
        var nonce = Convert.ToHexStringLower(environment.RandomBytes(ScramServer.NonceBytes));
        var clientFirstBare = $"n={Gs2Header.EncodeName(user)},r={nonce}{(isToken ? ",tokenauth=true" : "")}";
        var serverFirst = await exchange(Encoding.UTF8.GetBytes(Gs2Header.Empty + clientFirstBare))
            .ConfigureAwait(false);
        var challenge = Encoding.UTF8.GetString(serverFirst);
        var (fullNonce, salt, iterations) = ParseChallenge(challenge, nonce);

        // Prove knowledge of the password. The transcript is the RFC's AuthMessage, and the proof is the client key
        // XORed with a signature of it.
        var (keys, clientKey) = GetOrDeriveKeys(salt, iterations);
        var finalWithoutProof = $"c={Convert.ToBase64String(Encoding.UTF8.GetBytes(Gs2Header.Empty))},r={fullNonce}";
        var transcript = Encoding.UTF8.GetBytes($"{clientFirstBare},{challenge},{finalWithoutProof}");
        var proof = Convert.ToBase64String(hash.Mask(clientKey, keys, transcript));
        var reply = await exchange(Encoding.UTF8.GetBytes($"{finalWithoutProof},p={proof}")).ConfigureAwait(false);

        // The server proves that it has the user's keys. Its reply is `v=signature`, optionally followed by extensions.
        var expected = Encoding.UTF8.GetBytes(
            $"v={Convert.ToBase64String(hash.Hmac(keys.ServerKey.Span, transcript))}"
        );
        var comma = reply.AsSpan().IndexOf((byte)',');
        var signature = comma >= 0 ? reply[..comma] : reply;
        if (!CryptographicOperations.FixedTimeEquals(signature, expected))
            throw new SaslException("the server's SCRAM signature is invalid");
    }

    /// <summary>Parses and validates the server's first message, `r=nonce,s=salt,i=iterations`.</summary>
    private static (string FullNonce, byte[] Salt, int Iterations) ParseChallenge(string challenge, string clientNonce)
    {
        const string malformed = "the server's first SCRAM message is malformed";
        if (
            challenge.Split(',')
            is not [['r', '=', .. var fullNonce], ['s', '=', .. var salt], ['i', '=', .. var iterationsText], ..]
        )
            throw new SaslException(malformed);

        if (
            !Base64.IsValid(salt)
            || !int.TryParse(iterationsText, NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
        )
            throw new SaslException(malformed);

        if (!fullNonce.StartsWith(clientNonce, StringComparison.Ordinal))
            throw new SaslException("the server did not repeat the client's nonce");

        if (iterations is < ScramHash.IterationsMin or > IterationsMax)
            throw new SaslException(
                $"the server asks for {iterations} iterations; {ScramHash.IterationsMin} to {IterationsMax} are allowed"
            );

        return (fullNonce, Convert.FromBase64String(salt), iterations);
    }

    private DerivedKeys GetOrDeriveKeys(byte[] salt, int iterations)
    {
        if (_cachedKeys is { } known && known.Keys.Iterations == iterations && known.Keys.Salt.Span.SequenceEqual(salt))
            return known;
        var salted = hash.SaltPassword(password, salt, iterations);
        return _cachedKeys = new(hash.KeysOf(salted, salt, iterations), hash.ClientKey(salted));
    }

    private sealed record DerivedKeys(ScramKeySet Keys, byte[] ClientKey);
}
