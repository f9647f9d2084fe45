using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;

namespace Ottla.Security.Tls;

/// <summary>
/// Tests key stores and trust stores before they are used, by running a TLS handshake between a client and a server in
/// memory. It blocks for the milliseconds that this takes.
/// </summary>
internal static class TrialHandshake
{
    /// <summary>Each side runs inside the other's write, so no other thread is needed.</summary>
    private static readonly PipeOptions _inline = new(
        readerScheduler: PipeScheduler.Inline,
        writerScheduler: PipeScheduler.Inline,
        pauseWriterThreshold: 0,
        useSynchronizationContext: false
    );

    /// <summary>Why the handshake fails; null if it succeeds. Host names are not verified.</summary>
    public static TlsException? Run(TlsContext client, TlsContext server, ClientAuth clientAuth)
    {
        TlsException? firstFailure = null;
        var (toServer, toClient) = (new Pipe(_inline), new Pipe(_inline));
        var serving = RunSide(toServer, toClient, ssl =>
            ssl.AuthenticateAsServerAsync(server.ServerOptions(clientAuth, Fail))
        );
        var connecting = RunSide(toClient, toServer, ssl =>
            ssl.AuthenticateAsClientAsync(client.ClientOptions(host: null, Fail))
        );
        Task.WhenAll(serving, connecting).GetAwaiter().GetResult();
        return firstFailure;

        // The first failure is the cause. The other side then fails only because the handshake was aborted.
        void Fail(TlsException reason) => firstFailure ??= reason;

        async Task RunSide(Pipe input, Pipe output, Func<SslStream, Task> authenticate)
        {
            using var ssl = new SslStream(new PipeEnd(input.Reader.AsStream(), output.Writer.AsStream()));
            try
            {
                await authenticate(ssl).ConfigureAwait(false);
            }
            catch (Exception failure)
                when (failure
                        is AuthenticationException
                            or CryptographicException
                            or NotSupportedException
                            or IOException
                )
            {
                Fail(new(TlsFailure.Negotiation, failure.GetBaseException().Message.TrimEnd('.'), failure));
            }
            finally
            {
                await output.Writer.CompleteAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Joins two one-way streams. An asynchronous handshake uses only these two methods.</summary>
    private sealed class PipeEnd(Stream input, Stream output) : SequentialStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer,
            CancellationToken cancellationToken = default
        ) => output.WriteAsync(buffer, cancellationToken);
    }
}
