using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Text;

namespace Ottla.Security.KeyStores;

/// <summary>
/// An entry of a JKS file: a trusted certificate, or an encrypted private key with its certificate chain.
/// </summary>
internal sealed record JksEntry(byte[]? ProtectedKey, List<byte[]> Certificates);

/// <summary>Reads Java's original key store format, which .NET does not support.</summary>
/// <remarks>
/// A file is the magic number, a version, a count, the entries, and a SHA-1 digest over the password, a fixed phrase
/// and all that precedes the digest. Numbers are big-endian, and passwords are hashed as UTF-16.
/// </remarks>
[SuppressMessage("Security", "CA5350", Justification = "The file format prescribes SHA-1.")]
internal ref struct JksReader(ReadOnlySpan<byte> file)
{
    private const uint Magic = 0xFEEDFEED;
    private const uint JceksMagic = 0xCECECECE;
    private const int PrivateKeyTag = 1;
    private const int TrustedCertificateTag = 2;
    private const string KeyProtectorOid = "1.3.6.1.4.1.42.2.17.1.1";
    private const int DigestBytes = SHA1.HashSizeInBytes;

    private ReadOnlySpan<byte> _rest = file;

    /// <summary>
    /// Whether the file starts with the JKS magic number. It is also true for JCEKS, so that <see cref="Read"/> can
    /// explain how to convert that format.
    /// </summary>
    public static bool IsJks(ReadOnlySpan<byte> file) =>
        file.Length >= 4 && BinaryPrimitives.ReadUInt32BigEndian(file) is Magic or JceksMagic;

    /// <param name="file">The whole file.</param>
    /// <param name="password">Null skips the integrity check, as in Java.</param>
    /// <exception cref="KeyStoreException">The file is damaged, or the password is wrong.</exception>
    public static List<JksEntry> Read(ReadOnlySpan<byte> file, string? password)
    {
        var reader = new JksReader(file);
        if ((uint)reader.ReadInt32() != Magic)
            throw new KeyStoreException(
                "it is not a JKS file. Convert JCEKS with: keytool -importkeystore -deststoretype PKCS12"
            );
        var version = reader.ReadInt32();
        if (version is not (1 or 2))
            throw new KeyStoreException($"JKS version {version} is unknown");

        var entries = new List<JksEntry>();
        for (var count = reader.ReadInt32(); count > 0; count--)
            entries.Add(reader.ReadEntry(version));
        var content = file[..^reader._rest.Length];
        var digest = reader.Take(DigestBytes);
        if (password is not null && !IsDigestValid(digest, content, password))
            throw new KeyStoreException("the password is incorrect, or the file is damaged");
        return entries;
    }

    /// <summary>Returns the key in PKCS#8 form.</summary>
    /// <remarks>
    /// The protected key has three parts: a salt, the key XORed with a keystream, and a digest of the password and the
    /// key. Each keystream block is the SHA-1 of the password and the previous block, starting from the salt.
    /// </remarks>
    /// <exception cref="KeyStoreException">The password is wrong, or the entry is damaged.</exception>
    public static byte[] DecryptKey(byte[] protectedKey, string password)
    {
        var data = EncryptedData(protectedKey);
        if (data.Length <= 2 * DigestBytes)
            throw Damaged();
        var key = data[DigestBytes..^DigestBytes];
        var keystreamBlock = data[..DigestBytes];
        for (var at = 0; at < key.Length; at++)
        {
            if (at % DigestBytes == 0)
                keystreamBlock = Hash(password, keystreamBlock);
            key[at] ^= keystreamBlock[at % DigestBytes];
        }

        return CryptographicOperations.FixedTimeEquals(Hash(password, key), data.AsSpan(^DigestBytes))
            ? key
            : throw new KeyStoreException("the password of the private key is incorrect (ssl.key.password)");
    }

    /// <summary>Unwraps a PKCS#8 EncryptedPrivateKeyInfo, whose algorithm must be Sun's key protector.</summary>
    private static byte[] EncryptedData(byte[] protectedKey)
    {
        try
        {
            var info = new AsnReader(protectedKey, AsnEncodingRules.BER).ReadSequence();
            return info.ReadSequence().ReadObjectIdentifier() == KeyProtectorOid
                ? info.ReadOctetString()
                : throw Damaged();
        }
        catch (AsnContentException)
        {
            throw Damaged();
        }
    }

    /// <summary>Checks the file's digest. "Mighty Aphrodite" is the fixed phrase that the format prescribes.</summary>
    private static bool IsDigestValid(ReadOnlySpan<byte> digest, ReadOnlySpan<byte> content, string password) =>
        CryptographicOperations.FixedTimeEquals(digest, Hash(password, [.. "Mighty Aphrodite"u8, .. content]));

    private static byte[] Hash(string password, ReadOnlySpan<byte> data) =>
        SHA1.HashData([.. Encoding.BigEndianUnicode.GetBytes(password), .. data]);

    private static KeyStoreException Damaged() => new("the JKS file is truncated or damaged");

    private JksEntry ReadEntry(int version)
    {
        var tag = ReadInt32();
        // Skip the alias and the creation time.
        SkipText();
        Take(sizeof(long));
        if (tag == TrustedCertificateTag)
            return new JksEntry(ProtectedKey: null, Certificates: [ReadCertificate(version)]);
        if (tag != PrivateKeyTag)
            throw Damaged();

        var keyLength = ReadInt32();
        var entry = new JksEntry(ProtectedKey: Take(keyLength).ToArray(), Certificates: []);
        for (var count = ReadInt32(); count > 0; count--)
            entry.Certificates.Add(ReadCertificate(version));
        return entry;
    }

    private byte[] ReadCertificate(int version)
    {
        // Version 2 has the certificate's type name first.
        if (version == 2)
            SkipText();
        return Take(ReadInt32()).ToArray();
    }

    private void SkipText() => Take(BinaryPrimitives.ReadUInt16BigEndian(Take(sizeof(ushort))));

    private int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    private ReadOnlySpan<byte> Take(int count)
    {
        if ((uint)count > (uint)_rest.Length)
            throw Damaged();
        var taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }
}
