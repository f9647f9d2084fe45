using System.Security.Cryptography;
using System.Text;

namespace Ottla.Security.Sasl;

/// <summary>What a server stores of a SCRAM password: enough to verify it, but not to log in.</summary>
/// <param name="Salt">The salt.</param>
/// <param name="Iterations">The rounds of PBKDF2.</param>
/// <param name="StoredKey">Verifies the client's proof.</param>
/// <param name="ServerKey">Signs the server's last message.</param>
public sealed record ScramKeySet(
    ReadOnlyMemory<byte> Salt,
    int Iterations,
    ReadOnlyMemory<byte> StoredKey,
    ReadOnlyMemory<byte> ServerKey
);

/// <summary>
/// A SCRAM mechanism and its key derivation (RFC 5802). As in Kafka, a password is its UTF-8 bytes, without SASLprep.
/// </summary>
public sealed class ScramHash
{
    public const int IterationsMin = 4096;

    public static readonly ScramHash Sha256 = new("SCRAM-SHA-256", 1, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes);
    public static readonly ScramHash Sha512 = new("SCRAM-SHA-512", 2, HashAlgorithmName.SHA512, SHA512.HashSizeInBytes);

    private readonly HashAlgorithmName _algorithm;

    private ScramHash(string mechanism, sbyte code, HashAlgorithmName algorithm, int bytes) =>
        (Mechanism, Code, _algorithm, Bytes) = (mechanism, code, algorithm, bytes);

    public string Mechanism { get; }

    /// <summary>The mechanism's number in requests and metadata records.</summary>
    public sbyte Code { get; }

    internal int Bytes { get; }

    /// <summary>Null if the mechanism is not SCRAM.</summary>
    public static ScramHash? Of(string mechanism) =>
        mechanism == Sha256.Mechanism ? Sha256
        : mechanism == Sha512.Mechanism ? Sha512
        : null;

    /// <summary>Derives the salted password with PBKDF2, which takes milliseconds of CPU time.</summary>
    public byte[] SaltPassword(string password, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(password), salt, iterations, _algorithm, Bytes);

    public ScramKeySet KeysOf(ReadOnlySpan<byte> saltedPassword, ReadOnlySpan<byte> salt, int iterations) =>
        new(salt.ToArray(), iterations, Hash(ClientKey(saltedPassword)), Hmac(saltedPassword, "Server Key"u8));

    internal byte[] ClientKey(ReadOnlySpan<byte> saltedPassword) => Hmac(saltedPassword, "Client Key"u8);

    internal byte[] Hash(ReadOnlySpan<byte> data) => CryptographicOperations.HashData(_algorithm, data);

    internal byte[] Hmac(ReadOnlySpan<byte> key, ReadOnlySpan<byte> data) =>
        CryptographicOperations.HmacData(_algorithm, key, data);

    /// <summary>
    /// XORs the input with the stored key's signature of the exchange's messages. This turns a client key into the
    /// client's proof. A second XOR undoes the first, so it also turns that proof back into the client key.
    /// </summary>
    internal byte[] Mask(ReadOnlySpan<byte> keyOrProof, ScramKeySet keys, byte[] transcript)
    {
        var result = Hmac(keys.StoredKey.Span, transcript);
        for (var at = 0; at < result.Length; at++)
            result[at] ^= keyOrProof[at];
        return result;
    }
}
