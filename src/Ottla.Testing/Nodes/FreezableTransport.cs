using Ottla.Runtime.Files;
using Ottla.Runtime.Network;

namespace Ottla.Testing;

/// <summary>
/// The sockets of an embedded test node. The <see cref="SimulatedProcess"/> is the node's process, which a test can
/// freeze or kill. While the node is frozen, or a simulated network partition (split) separates it from a peer, sends
/// and receives wait without failing, as with real TCP. A kill closes the sockets.
/// </summary>
/// <remarks>
/// A split is enforced by the node that opened the connection, because that side can identify the peer by its
/// listener's port.
/// </remarks>
/// <param name="decorate">Wraps an accepted connection above TLS, given the listener's port.</param>
internal sealed class FreezableTransport(
    int nodeId,
    SimulatedProcess process,
    ClusterNetwork network,
    Func<int, IByteStream, IByteStream>? decorate
) : ITransport
{
    public IServerSocket Listen(string host, int port, int backlog) => Listen(host, port, backlog, default);

    public IServerSocket Listen(string host, int port, int backlog, TcpOptions options)
    {
        var listener = new NodeListener(this, process, network.Listen(host, port, backlog, options));
        process.DisposeOnKill(listener, isListener: true);
        return listener;
    }

    public ValueTask<IByteStream> Connect(string host, int port, CancellationToken cancellation) =>
        Connect(host, port, default, cancellation);

    public async ValueTask<IByteStream> Connect(
        string host,
        int port,
        TcpOptions options,
        CancellationToken cancellation
    )
    {
        var peer = network.NodeIdOfPort(port);
        while (BlockedUntil(peer) is { } unblocked)
            await unblocked.WaitAsync(cancellation).ConfigureAwait(false);
        if (process.IsKilled)
            throw new ConnectException(ConnectFault.Unreachable, $"Node {nodeId} was killed.");
        var connection = await network.Sockets.Connect(host, port, options, cancellation).ConfigureAwait(false);
        return CloseOnKill(new FreezableStream(this, process, peer, connection));
    }

    public ValueTask<IReadOnlyList<string>> AddressesOf(string host) => network.Sockets.AddressesOf(host);

    /// <summary>
    /// Completes when the freeze or split that blocks traffic with the peer ends. Null if nothing blocks it.
    /// </summary>
    private Task? BlockedUntil(int? peer) =>
        process.PendingResume ?? (peer is { } id ? network.SplitBetween(nodeId, id) : null);

    private FreezableStream CloseOnKill(FreezableStream stream)
    {
        process.DisposeOnKill(stream);
        return stream;
    }

    private FreezableStream WrapAccepted(int port, IByteStream stream) =>
        CloseOnKill(
            new FreezableStream(this, process, peer: null, stream)
            {
                Filter = plaintext => decorate?.Invoke(port, plaintext) ?? plaintext,
            }
        );

    private sealed class NodeListener(FreezableTransport transport, SimulatedProcess process, IServerSocket inner)
        : IServerSocket
    {
        public int Port { get; } = inner.Port;

        public async ValueTask<IByteStream?> Accept() =>
            await inner.Accept().ConfigureAwait(false) is { } stream ? transport.WrapAccepted(Port, stream) : null;

        public void Dispose()
        {
            inner.Dispose();
            process.Unregister(this);
        }
    }

    private sealed class FreezableStream(
        FreezableTransport transport,
        SimulatedProcess process,
        int? peer,
        IByteStream inner
    ) : ForwardingStream(inner), IPlaintextFilter
    {
        public Func<IByteStream, IByteStream>? Filter { get; init; }

        /// <summary>
        /// The broker calls this with the connection's decrypted stream, so that the filter can read the requests.
        /// </summary>
        public IByteStream Wrap(IByteStream plaintext) => Filter?.Invoke(plaintext) ?? plaintext;

        public override async ValueTask<int> Receive(Memory<byte> buffer)
        {
            await WaitUntilUnblocked().ConfigureAwait(false);
            try
            {
                return await base.Receive(buffer).ConfigureAwait(false);
            }
            finally
            {
                // A freeze or split that began during the receive holds back its result, or its failure, too.
                await WaitUntilUnblocked().ConfigureAwait(false);
            }
        }

        public override async ValueTask Send(ReadOnlyMemory<byte> bytes, bool more = false)
        {
            await WaitUntilUnblocked().ConfigureAwait(false);
            await base.Send(bytes, more).ConfigureAwait(false);
        }

        public override async ValueTask SendFile(IStorageFile file, long position, int length)
        {
            await WaitUntilUnblocked().ConfigureAwait(false);
            await base.SendFile(file, position, length).ConfigureAwait(false);
        }

        public override void Dispose()
        {
            base.Dispose();
            process.Unregister(this);
        }

        private async ValueTask WaitUntilUnblocked()
        {
            while (transport.BlockedUntil(peer) is { } unblocked)
                await WaitWhileOpen(unblocked).ConfigureAwait(false);
            if (process.IsKilled)
                throw new ConnectionLostException("The node was killed");
        }
    }
}
