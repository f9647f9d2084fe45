namespace Ottla.Network.Connections;

/// <summary>The peer speaks something else than Kafka's protocol; the message goes on from its address.</summary>
internal sealed class OtherProtocolException(string message) : Exception(message);

/// <summary>Recognizes who else answers on a port that was taken for a broker's, by the first four bytes.</summary>
/// <remarks>They would be a length else, of an answer that nobody sends first: 336 MiB for a TLS alert, more than a gigabyte for text.</remarks>
internal static class OtherProtocols
{
    private const byte TlsAlert = 0x15;
    private const byte TlsMajorVersion = 0x03;

    /// <returns>What to tell the user; null where it may be Kafka's protocol.</returns>
    public static string? Recognize(ReadOnlySpan<byte> first)
    {
        if (first[0] == TlsAlert && first[1] == TlsMajorVersion) return "speaks TLS; set security.protocol=SSL or SASL_SSL, or connect to a PLAINTEXT listener";
        if (first.SequenceEqual("HTTP"u8)) return "speaks HTTP, not the Kafka protocol; use a port from the broker's listeners";
        return first.SequenceEqual("SSH-"u8) ? "speaks SSH, not the Kafka protocol; use a port from the broker's listeners" : null;
    }
}
