using System.Text;
using Ottla.Runtime.Network;
using Ottla.Security.Tls;

namespace Ottla.Network.Pages;

/// <summary>A page that a node shows over HTTP, such as `/metrics`, as consoles and tools read it.</summary>
/// <remarks>One question over HTTP/1.0, whose answer ends with its connection: all that is needed here, on the transport that everything else uses.</remarks>
public sealed class NodePage
{
    /// <summary>The header in which a node says who it is, as `CLUSTER/NODE`.</summary>
    public const string IdentityHeader = "Ottla-Node";

    private const int ReceiveBytes = 64 << 10;

    private readonly string _head;

    private NodePage(string head, ReadOnlyMemory<byte> body) => (_head, Body) = (head, body);

    /// <summary>`HTTP/1.1 200 OK`.</summary>
    public string Status => _head[.._head.IndexOf('\r', StringComparison.Ordinal)];

    public bool IsOk => Status.Contains(" 200", StringComparison.Ordinal);

    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>Asks for a page.</summary>
    /// <param name="transport">The network.</param>
    /// <param name="address">Whom.</param>
    /// <param name="path">With its parameters encoded.</param>
    /// <param name="bytesMax">Of the whole answer.</param>
    /// <param name="cancellation">Ends it early.</param>
    /// <exception cref="IOException">Nobody answers there, or somebody who does not speak HTTP or says too much.</exception>
    public static Task<NodePage> Get(ITransport transport, NodeAddress address, string path, int bytesMax, CancellationToken cancellation) =>
        Get(transport, address, path, bytesMax, null, null, cancellation);

    /// <summary>The same over HTTPS if <paramref name="tls"/> is set, and with a bearer token if <paramref name="token"/> is.</summary>
    /// <exception cref="IOException">There is no HTTP response, or the TLS handshake failed.</exception>
    public static async Task<NodePage> Get(
        ITransport transport, NodeAddress address, string path, int bytesMax, TlsContext? tls, string? token, CancellationToken cancellation)
    {
        var plain = await transport.Connect(address.Host, address.Port, cancellation).ConfigureAwait(false);
        using var stream = tls is null ? plain : new TlsStream(plain);
        await using var hangUp = cancellation.Register(stream.Close).ConfigureAwait(false);
        var answer = new MemoryStream();
        try
        {
            if (stream is TlsStream secured) await secured.AuthenticateAsClient(tls!, address.Host).ConfigureAwait(false);
            var authorization = token is null ? "" : $"Authorization: Bearer {token.ReplaceLineEndings("")}\r\n";
            await stream.Send(Encoding.ASCII.GetBytes($"GET {path} HTTP/1.0\r\nHost: {address}\r\n{authorization}Connection: close\r\n\r\n")).ConfigureAwait(false);
            var buffer = new byte[ReceiveBytes];
            while (await stream.Receive(buffer).ConfigureAwait(false) is > 0 and var count)
            {
                if (answer.Length + count > bytesMax) throw new IOException($"The response from http://{address} is larger than {bytesMax >> 20} MiB");
                answer.Write(buffer, 0, count);
            }
        }
        catch (ConnectionLostException) when (cancellation.IsCancellationRequested)
        {
            // it was hung up here
        }

        cancellation.ThrowIfCancellationRequested();
        var bytes = answer.GetBuffer().AsMemory(0, (int)answer.Length);
        var end = bytes.Span.IndexOf("\r\n\r\n"u8);
        if (end < 0 || !bytes.Span.StartsWith("HTTP/"u8)) throw new IOException($"{address} does not speak HTTP");
        return new NodePage(Encoding.Latin1.GetString(bytes.Span[..end]) + "\r\n", bytes[(end + 4)..]);
    }

    /// <summary>Whether the answer says so in its head.</summary>
    public bool HasHeader(string name, string value) => _head.Contains($"\r\n{name}: {value}\r\n", StringComparison.OrdinalIgnoreCase);
}
