using Ottla.Network.Links;
using Ottla.Runtime.Network;
using Ottla.Security.Tls;

namespace Ottla.Network.Connections;

/// <summary>Opens TCP and TLS streams, and maps connection failures to <see cref="LinkError"/>.</summary>
internal static class StreamConnector
{
    /// <summary>
    /// Connects, and continues on the thread pool, because the caller may do work that the socket polling thread must
    /// not do.
    /// </summary>
    public static async ValueTask<(IByteStream? Stream, LinkError? Error)> Connect(
        NodeAddress address,
        LinkOptions options,
        NetworkPlatform platform,
        CancellationToken cancellation
    )
    {
        var connected = await TryConnect(address, options, platform, cancellation).ConfigureAwait(false);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return connected;
    }

    private static async ValueTask<(IByteStream? Stream, LinkError? Error)> TryConnect(
        NodeAddress address,
        LinkOptions options,
        NetworkPlatform platform,
        CancellationToken cancellation
    )
    {
        var timeoutMs = options.ConnectTimeoutMs;
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(timeoutMs), platform.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            var stream = await platform
                .Transport.Connect(address.Host, address.Port, options.Tcp, linked.Token)
                .ConfigureAwait(false);
            return platform.Security?.Tls is { } tls
                ? await Handshake(stream, tls(), address, platform, linked.Token).ConfigureAwait(false)
                : (stream, null);
        }
        catch (ConnectException connectFailure)
        {
            var failure = FailureOf(connectFailure.Fault);
            return (null, new LinkError(failure, address, connectFailure.Message, connectFailure));
        }
        catch (IOException failed)
        {
            return (null, new LinkError(LinkFailure.Unreachable, address, failed.Message, failed));
        }
        catch (ArgumentException invalidAddress)
        {
            var text = $"{address} is not a valid address: {invalidAddress.Message}";
            return (null, new LinkError(LinkFailure.UnknownName, address, text, invalidAddress));
        }
        catch (OperationCanceledException timedOut) when (!cancellation.IsCancellationRequested)
        {
            var slowLookup = platform.Transport.SlowLookups.FirstOrDefault(lookup => lookup.Host == address.Host);
            var text = slowLookup is null
                ? $"{address} did not accept a connection within {timeoutMs} ms"
                : $"{address} was not reached within {timeoutMs} ms: {slowLookup}";
            return (null, new LinkError(LinkFailure.TimedOut, address, text, timedOut));
        }
    }

    private static async ValueTask<(IByteStream? Stream, LinkError? Error)> Handshake(
        IByteStream plain,
        TlsContext context,
        NodeAddress address,
        NetworkPlatform platform,
        CancellationToken cancellation
    )
    {
        var stream = new TlsStream(plain);
        try
        {
            using (cancellation.Register(stream.Close))
                await stream.AuthenticateAsClient(context, address.Host).ConfigureAwait(false);
            return (stream, null);
        }
        catch (IOException failure)
        {
            stream.Dispose();
            cancellation.ThrowIfCancellationRequested();
            if (failure is not TlsException)
            {
                var hint = stream.HasReceived ? "" : ": the listener may not use TLS";
                var closedText = $"{address} closed the connection during the TLS handshake{hint}";
                return (null, new LinkError(LinkFailure.Reset, address, closedText, failure));
            }

            var text = $"The TLS handshake with {address} failed: {failure.Message}";
            platform.Security!.Failed?.Invoke(text);
            return (null, new LinkError(LinkFailure.Tls, address, text, failure));
        }
    }

    private static LinkFailure FailureOf(ConnectFault fault) =>
        fault switch
        {
            ConnectFault.Refused => LinkFailure.Refused,
            ConnectFault.UnknownName => LinkFailure.UnknownName,
            ConnectFault.Reset => LinkFailure.Reset,
            _ => LinkFailure.Unreachable,
        };
}
