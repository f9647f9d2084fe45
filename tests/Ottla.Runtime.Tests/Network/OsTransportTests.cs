using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Ottla.Runtime.Files;
using Ottla.Runtime.Network;
using Ottla.Runtime.Platform;
using Ottla.Runtime.Platform.Polling;

namespace Ottla.Runtime.Tests.Network;

/// <summary>Tests connections with both Ottla's own poller and .NET's sockets.</summary>
public sealed class OsTransportTests
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Using_a_locally_closed_connection_throws_an_io_exception(bool usePoller)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (peer)
        {
            accepted.Close();
            await Assert.ThrowsAnyAsync<IOException>(() => accepted.Receive(new byte[8]).AsTask());
            await Assert.ThrowsAnyAsync<IOException>(() => accepted.Send(new byte[8]).AsTask());
            accepted.Dispose();
            await Assert.ThrowsAnyAsync<IOException>(() => accepted.Receive(new byte[8]).AsTask());
            await Assert.ThrowsAnyAsync<IOException>(() => accepted.Send(new byte[8]).AsTask());
        }
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Closing_a_connection_fails_its_pending_operations(bool usePoller, bool receives)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (peer)
        using (accepted)
        {
            var waiting = receives ? accepted.Receive(new byte[8]).AsTask() : SendUntilItFails(accepted);
            accepted.Close();
            await Assert.ThrowsAnyAsync<IOException>(() => waiting.WaitAsync(WaitLimit));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Receive_returns_zero_after_the_peer_closes(bool usePoller)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (accepted)
        {
            await peer.Send("abc"u8.ToArray());
            peer.Dispose();
            var buffer = new byte[8];
            Assert.Equal(3, await accepted.Receive(buffer).AsTask().WaitAsync(WaitLimit));
            Assert.Equal(0, await accepted.Receive(buffer).AsTask().WaitAsync(WaitLimit));
            Assert.Equal(0, await accepted.Receive(buffer).AsTask().WaitAsync(WaitLimit));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Data_larger_than_the_socket_buffers_arrives_intact_in_both_directions(bool usePoller)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (accepted)
        using (peer)
        {
            var bytes = new byte[9_000_001];
            new Random(7).NextBytes(bytes);
            foreach (var (from, to) in new[] { (accepted, peer), (peer, accepted) })
            {
                var sending = from.Send(bytes.AsMemory(0, 1_000_000), more: true).AsTask();
                var received = await ReceiveExactly(to, 1_000_000);
                await sending.WaitAsync(WaitLimit);
                Assert.True(bytes.AsSpan(0, 1_000_000).SequenceEqual(received));
                sending = from.Send(bytes).AsTask();
                received = await ReceiveExactly(to, bytes.Length);
                await sending.WaitAsync(WaitLimit);
                Assert.True(bytes.AsSpan().SequenceEqual(received));
            }
        }
    }

    [Theory]
    [InlineData(true, 1_000)]
    [InlineData(true, 8_000_000)]
    [InlineData(false, 8_000_000)]
    public async Task A_file_range_arrives_unchanged(bool usePoller, int length)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        var path = Path.GetTempFileName();
        using (accepted)
        using (peer)
        {
            try
            {
                var bytes = new byte[length + 100];
                new Random(8).NextBytes(bytes);
                using var file = new OsFileSystem().Open(path, OpenFor.Writing);
                file.Write(0, bytes);
                var sending = accepted.SendFile(file, 50, length).AsTask();
                var received = await ReceiveExactly(peer, length);
                await sending.WaitAsync(WaitLimit);
                Assert.True(bytes.AsSpan(50, length).SequenceEqual(received));
                await Assert.ThrowsAnyAsync<IOException>(() =>
                    accepted.SendFile(file, length + 1_000, 5_000).AsTask().WaitAsync(WaitLimit)
                );
            }
            finally
            {
                new OsFileSystem().DeleteFile(path);
            }
        }
    }

    /// <summary>A socket that stays corked would delay the end of each response by 200 ms.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    [InlineData(8_000)]
    public async Task The_last_part_of_a_response_uncorks_the_socket(int lastFileRangeBytes)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has TCP_CORK.");
        var (accepted, peer) = await ConnectPair(usePoller: true);
        var path = Path.GetTempFileName();
        using (accepted)
        using (peer)
        using (var file = new OsFileSystem().Open(path, OpenFor.Writing))
        {
            new OsFileSystem().DeleteFile(path);
            file.Write(0, new byte[8_000]);
            await accepted.SendFile(file, 0, 8_000, more: true);
            Assert.True(IsCorked((PolledStream)accepted));

            if (lastFileRangeBytes == 0)
                await accepted.Send(new byte[3]);
            else
                await accepted.SendFile(file, 0, lastFileRangeBytes, more: false);
            Assert.False(IsCorked((PolledStream)accepted));
        }

        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_isCorked")]
        static extern ref bool IsCorked(PolledStream stream);
    }

    [Fact]
    public async Task A_connection_whose_reader_blocks_the_poller_does_not_hold_up_the_others()
    {
        using var transport = new OsTransport();
        using var server = transport.Listen("127.0.0.1", 0, 8);
        var (slow, slowPeer) = await Connect(transport, server);
        var (quick, quickPeer) = await Connect(transport, server);
        using var release = new ManualResetEventSlim();
        using (slow)
        using (slowPeer)
        using (quick)
        using (quickPeer)
        {
            var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var blocking = ReceiveAndBlock();
            await slowPeer.Send(new byte[1]);
            await blocked.Task.WaitAsync(WaitLimit);
            for (var round = 0; round < 3; round++)
            {
                var receiving = quick.Receive(new byte[8]).AsTask();
                await quickPeer.Send(new byte[5]);
                Assert.Equal(5, await receiving.WaitAsync(WaitLimit));
            }

            release.Set();
            await blocking.WaitAsync(WaitLimit);

            async Task ReceiveAndBlock()
            {
                await slow.Receive(new byte[8]);
                blocked.SetResult();
                release.Wait(WaitLimit);
            }
        }
    }

    [Fact]
    public async Task Many_connections_get_their_own_bytes()
    {
        using var transport = new OsTransport();
        using var server = transport.Listen("127.0.0.1", 0, 200);
        var accepting = AcceptAll();
        var clients = Enumerable
            .Range(0, 100)
            .Select(async number =>
            {
                using var stream = await transport.Connect("127.0.0.1", server.Port, CancellationToken.None);
                for (var round = 0; round < 50; round++)
                {
                    var sent = new byte[1 + ((number * 31 + round * 997) % 5_000)];
                    Array.Fill(sent, (byte)(number + round));
                    await stream.Send(sent);
                    Assert.Equal(sent, await ReceiveExactly(stream, sent.Length));
                }
            })
            .ToArray();
        await Task.WhenAll(clients).WaitAsync(WaitLimit);
        await Task.WhenAll(await accepting.WaitAsync(WaitLimit)).WaitAsync(WaitLimit);

        async Task<List<Task>> AcceptAll()
        {
            var echoing = new List<Task>();
            while (echoing.Count < 100)
                echoing.Add(Echo((await server.Accept())!));
            return echoing;
        }

        static async Task Echo(IByteStream stream)
        {
            using (stream)
            {
                var buffer = new byte[3_000];
                while (await stream.Receive(buffer) is var count and > 0)
                    await stream.Send(buffer.AsMemory(0, count));
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_connection_exposes_its_remote_endpoint(bool usePoller)
    {
        using var transport = new OsTransport(usePoller);
        foreach (var host in new[] { "127.0.0.1", "" })
        {
            using var server = transport.Listen(host, 0, 1);
            var (accepted, peer) = await Connect(transport, server);
            using (accepted)
            using (peer)
            {
                Assert.Equal("127.0.0.1", accepted.RemoteHost);
                Assert.InRange(accepted.RemotePort, 1, 65_535);
                Assert.Equal(server.Port, peer.RemotePort);
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_disposed_server_socket_accepts_no_more(bool usePoller)
    {
        using var transport = new OsTransport(usePoller);
        var server = transport.Listen("127.0.0.1", 0, 1);
        var accepting = server.Accept().AsTask();
        server.Dispose();
        Assert.Null(await accepting.WaitAsync(WaitLimit));
        Assert.Null(await server.Accept().AsTask().WaitAsync(WaitLimit));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Connecting_to_a_port_without_a_listener_is_refused(bool usePoller)
    {
        using var transport = new OsTransport(usePoller);
        var port = ReservedPort.Next();
        var refused = await Assert.ThrowsAsync<ConnectException>(() =>
            transport.Connect("127.0.0.1", port, CancellationToken.None).AsTask()
        );
        Assert.Equal(ConnectFault.Refused, refused.Fault);
        Assert.Contains($"127.0.0.1:{port}", refused.Message);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_unknown_host_is_distinguished_from_a_refused_connection(bool usePoller)
    {
        using var transport = new OsTransport(usePoller);
        var unknown = await Assert.ThrowsAsync<ConnectException>(() =>
            transport.Connect("there.is.no.such.name.invalid", 1, CancellationToken.None).AsTask()
        );
        Assert.Equal(ConnectFault.UnknownName, unknown.Fault);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_invalid_address_fails_like_an_unknown_host(bool usePoller)
    {
        using var transport = new OsTransport(usePoller);
        var name = new string('a', 300);
        await Assert.ThrowsAsync<ConnectException>(() => transport.Connect(name, 1, CancellationToken.None).AsTask());
        await Assert.ThrowsAsync<ConnectException>(() =>
            transport.Connect("127.0.0.1", -1, CancellationToken.None).AsTask()
        );
        Assert.Throws<IOException>(() => transport.Listen(name, 0, 1));
        Assert.Empty(await transport.AddressesOf(name));
    }

    [Fact]
    public async Task All_addresses_of_a_name_are_tried()
    {
        using var transport = new OsTransport();
        using var server = transport.Listen("127.0.0.1", 0, 1);
        // localhost may resolve to an IPv6 address first, which has no listener.
        using var stream = await transport.Connect("localhost", server.Port, CancellationToken.None);
        Assert.Equal(server.Port, stream.RemotePort);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_pending_connection_attempt_can_be_canceled(bool usePoller)
    {
        using var transport = new OsTransport(usePoller);
        using var server = transport.Listen("127.0.0.1", 0, 1);
        using var waiting = new CancellationTokenSource();
        // The accept backlog is short, so later connection attempts stay pending.
        var all = Enumerable
            .Range(0, 16)
            .Select(_ => transport.Connect("127.0.0.1", server.Port, waiting.Token).AsTask())
            .ToList();
        await Task.WhenAny(all).WaitAsync(WaitLimit);
        await waiting.CancelAsync();
        await Task.WhenAll(all).WaitAsync(WaitLimit).ContinueWith(_ => { }, TaskScheduler.Default);
        Assert.Contains(all, one => one.IsCanceled);
        Assert.All(all, one => Assert.Null(one.Exception));
        foreach (var one in all.Where(one => one.IsCompletedSuccessfully))
            (await one).Dispose();
    }

    [Fact]
    public void A_socket_connected_to_itself_is_detected()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var address = socket.LocalEndPoint!.Serialize();
        socket.Connect(socket.LocalEndPoint);
        Assert.True(LinuxSocketCalls.IsConnectedToItself(socket.SafeHandle, address.Buffer.Span[..address.Size]));
        address[3] ^= 1;
        Assert.False(LinuxSocketCalls.IsConnectedToItself(socket.SafeHandle, address.Buffer.Span[..address.Size]));
    }

    [Fact]
    public void The_error_for_an_address_in_use_names_the_address()
    {
        using var first = new OsTransport().Listen("127.0.0.1", 0, 1);
        var refused = Assert.ThrowsAny<IOException>(() => new OsTransport().Listen("127.0.0.1", first.Port, 1));
        Assert.Contains($"127.0.0.1:{first.Port}", refused.Message);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task A_peer_disconnect_is_detected_without_a_pending_receive(bool usePoller, bool isReset)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (accepted)
        {
            await peer.Send("abc"u8.ToArray());
            var buffer = new byte[3];
            Assert.Equal(3, await accepted.Receive(buffer).AsTask().WaitAsync(WaitLimit));
            var gone = new TaskCompletionSource();
            Assert.False(accepted.PeerClosed.IsCancellationRequested);
            using var registration = accepted.PeerClosed.Register(gone.SetResult);
            // Closing a socket with unread bytes resets the connection.
            if (isReset)
                await accepted.Send(new byte[1]);
            peer.Dispose();
            await gone.Task.WaitAsync(WaitLimit);
            Assert.True(accepted.PeerClosed.IsCancellationRequested);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PeerGone_is_signaled_after_sending_to_a_closed_peer(bool usePoller)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (accepted)
        {
            var gone = accepted.PeerGone;
            peer.Dispose();
            Assert.True(await WaitForCancellation(accepted.PeerClosed));
            Assert.False(gone.IsCancellationRequested);
            await accepted.Send(new byte[1]);
            Assert.True(await WaitForCancellation(gone));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Pending_bytes_do_not_signal_PeerClosed(bool usePoller)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (peer)
        using (accepted)
        {
            Assert.False(accepted.PeerClosed.IsCancellationRequested);
            for (var i = 1; i <= 20; i++)
            {
                await peer.Send("abc"u8.ToArray());
                await ReceiveExactly(accepted, 3);
                Assert.False(accepted.PeerClosed.IsCancellationRequested);
                Assert.Equal(3 * i, accepted.Moved);
            }

            await accepted.Send(new byte[5]);
            Assert.Equal(65, accepted.Moved);
            accepted.Close();
            Assert.True(await WaitForCancellation(accepted.PeerClosed));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_file_read_error_is_not_reported_as_a_lost_connection(bool usePoller)
    {
        var (accepted, peer) = await ConnectPair(usePoller);
        using (peer)
        using (accepted)
        {
            var files = new FaultyFileSystem(new MemoryFileSystem(), call =>
            {
                if (call.Operation == FileOperation.Read)
                    throw DiskFault.Broken(call.Path);
            });
            using var file = files.Open("/a", OpenFor.WritingOrCreating);
            file.Write(0, new byte[100]);
            var fault = await Assert.ThrowsAnyAsync<IOException>(() => accepted.SendFile(file, 0, 100).AsTask());
            Assert.IsNotType<ConnectionLostException>(fault);
            accepted.Dispose();
            await Assert.ThrowsAsync<ConnectionLostException>(() => accepted.Send(new byte[1]).AsTask());
        }
    }

    private static async Task<bool> WaitForCancellation(CancellationToken token)
    {
        var cancelled = new TaskCompletionSource();
        using var registration = token.Register(() => cancelled.TrySetResult());
        await cancelled.Task.WaitAsync(WaitLimit, CancellationToken.None);
        return true;
    }

    private static async Task<byte[]> ReceiveExactly(IByteStream stream, int length)
    {
        var bytes = new byte[length];
        for (var filled = 0; filled < length; )
        {
            var count = await stream.Receive(bytes.AsMemory(filled)).AsTask().WaitAsync(WaitLimit);
            Assert.NotEqual(0, count);
            filled += count;
        }

        return bytes;
    }

    private static async Task SendUntilItFails(IByteStream stream)
    {
        while (true)
            await stream.Send(new byte[1 << 20]);
    }

    private static async Task<(IByteStream Accepted, IByteStream Peer)> ConnectPair(bool usePoller)
    {
        var transport = new OsTransport(usePoller);
        using var server = transport.Listen("127.0.0.1", 0, 1);
        return await Connect(transport, server);
    }

    private static async Task<(IByteStream Accepted, IByteStream Peer)> Connect(
        OsTransport transport,
        IServerSocket server
    )
    {
        var accepting = server.Accept().AsTask();
        var peer = await transport.Connect("127.0.0.1", server.Port, CancellationToken.None);
        return ((await accepting.WaitAsync(WaitLimit))!, peer);
    }
}
