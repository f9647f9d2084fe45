using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Security;
using Ottla.Security.Sasl;

namespace Ottla.Network.Connections;

/// <summary>A login failed, or its connection ended.</summary>
internal sealed class LoginFailedException(LinkError error) : Exception(error.Text)
{
    public LinkError Error => error;
}

/// <summary>
/// The SASL logins of one connection: the first one, and each re-authentication before the session ends (KIP-368).
/// </summary>
/// <remarks>
/// The connection's send loop runs each login, so no other request is sent in the middle of it. Requests that are
/// already in flight are not affected, and the broker responds to them before the SASL requests.
/// </remarks>
internal sealed class SaslSession(Connection connection, ClientSecurity security, TimeProvider time)
{
    /// <summary>
    /// The fraction of the session lifetime after which the client logs in again before it sends its next request.
    /// </summary>
    private const double ReauthenticationFraction = 0.85;

    /// <summary>Brokers refuse a re-authentication within a second of the previous one.</summary>
    private const int LoginIntervalMinMs = 1_100;

    private static readonly Api<SaslHandshakeRequest, SaslHandshakeResponse> _handshake = new(min: 1);
    private static readonly Api<SaslAuthenticateRequest, SaslAuthenticateResponse> _authenticate = new();

    /// <summary>
    /// The timestamp of the next login: <see cref="long.MinValue"/> before the first, and <see cref="long.MaxValue"/>
    /// if the session never expires.
    /// </summary>
    private long _nextLoginAt = long.MinValue;

    /// <summary>Completes with null after the first login, or with the error that ended the connection.</summary>
    public TaskCompletionSource<LinkError?> FirstLogin { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsLoginDue => _nextLoginAt != long.MaxValue && time.GetTimestamp() >= _nextLoginAt;

    /// <exception cref="LoginFailedException">The login failed, or the connection ended.</exception>
    public async Task Authenticate()
    {
        // The caller may be the thread that polls sockets, and a login may compute or block.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var sasl = security.Sasl!;
        var lifetimeMs = 0L;
        try
        {
            await connection
                .SendSaslRequest(_handshake, new() { Mechanism = sasl.Mechanism }, ThrowOnError)
                .ConfigureAwait(false);
            await sasl.Authenticate(connection.Address.Host, Exchange).ConfigureAwait(false);
        }
        catch (SaslException failure)
        {
            throw AbortConnection(failure);
        }

        var nextInMs = (int)Math.Clamp(lifetimeMs * ReauthenticationFraction, LoginIntervalMinMs, int.MaxValue);
        _nextLoginAt = lifetimeMs > 0 ? Deadline.In(time, nextInMs).EndTimestamp : long.MaxValue;
        FirstLogin.TrySetResult(null);

        async Task<byte[]> Exchange(byte[] message)
        {
            var response = await connection
                .SendSaslRequest(_authenticate, new() { AuthBytes = message }, ThrowOnError)
                .ConfigureAwait(false);
            lifetimeMs = response.SessionLifetimeMs;
            return response.AuthBytes.ToArray();
        }
    }

    private LoginFailedException AbortConnection(SaslException failure)
    {
        var text = $"SASL {security.Sasl!.Mechanism} authentication failed at {connection.Address}: {failure.Message}";
        security.Failed?.Invoke(text);
        var error = new LinkError(LinkFailure.Authentication, connection.Address, text, failure);
        connection.Abort(error);
        return new(error);
    }

    private void ThrowOnError(SaslAuthenticateResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
            throw AbortConnection(new SaslException(response.ErrorMessage ?? response.ErrorCode.ProtocolName()));
    }

    private void ThrowOnError(SaslHandshakeResponse response)
    {
        if (response.ErrorCode == ErrorCode.None)
            return;

        var reason = response.ErrorCode switch
        {
            ErrorCode.UnsupportedSaslMechanism =>
                $"the listener does not enable this mechanism. Set sasl.mechanism to one of: {string.Join(", ", response.Mechanisms)}",
            ErrorCode.IllegalSaslState => "the listener does not use SASL. Set security.protocol=PLAINTEXT or SSL",
            var other => other.ProtocolName(),
        };
        throw AbortConnection(new SaslException(reason));
    }
}
