using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Security.Sasl;

namespace Ottla.Network.Connections;

/// <content>
/// SASL: the first login, and re-authentication before the session ends (KIP-368). The sending loop runs a login, so no other request is
/// sent in the middle of it. Requests that are in flight stay so: the broker answers them first.
/// </content>
public sealed partial class Connection
{
    /// <summary>The share of a session after which the next request is preceded by a new login.</summary>
    private const double SessionShare = 0.85;

    /// <summary>Brokers refuse a re-authentication within a second of the previous one.</summary>
    private const int LoginIntervalMinMs = 1_100;

    private static readonly Api<SaslHandshakeRequest, SaslHandshakeResponse> _handshake = new(min: 1);
    private static readonly Api<SaslAuthenticateRequest, SaslAuthenticateResponse> _authenticate = new();

    private TaskCompletionSource<LinkError?>? _firstLogin;
    private long _loginAt = long.MaxValue;
    private volatile bool _hasServed;

    /// <summary>The caller holds the lock.</summary>
    private bool IsLoginDue => _loginAt != long.MaxValue && _broken is null && _platform.Time.GetTimestamp() >= _loginAt;

    /// <summary>A SASL listener answers ApiVersions, and closes the connection at any other request.</summary>
    private string SaslHint => !_hasServed && _platform.Security?.Sasl is null && Versions != PeerVersions.Unknown
        ? " at the first request: the listener may require SASL (security.protocol)"
        : "";

    /// <summary>Returns null on success. Otherwise the connection is closed.</summary>
    private async Task<LinkError?> LogIn(Deadline deadline, CancellationToken cancellation)
    {
        bool wasSending;
        lock (_gate)
        {
            if (_broken is not null) return _broken;
            _firstLogin = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _loginAt = long.MinValue;
            (wasSending, _isSending) = (_isSending, true);
        }

        if (!wasSending) _ = SendAll();
        try
        {
            return await _firstLogin.Task.WaitAsync(deadline.Left, _platform.Time, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            Dispose();
            return new(LinkFailure.TimedOut, Address, $"SASL authentication with {Address} timed out");
        }
    }

    /// <exception cref="LoginFailedException">The login failed, or the connection ended.</exception>
    private async Task Authenticate()
    {
        // The caller may be the thread that polls sockets, and a login may compute or block.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var sasl = _platform.Security!.Sasl!;
        var lifetimeMs = 0L;
        try
        {
            await SendAhead(_handshake, new() { Mechanism = sasl.Mechanism }, WhyRefused).ConfigureAwait(false);
            await sasl.Authenticate(Address.Host, Exchange).ConfigureAwait(false);
        }
        catch (SaslException failure)
        {
            throw Fail(failure);
        }

        var nextInMs = (int)Math.Clamp(lifetimeMs * SessionShare, LoginIntervalMinMs, int.MaxValue);
        lock (_gate) _loginAt = lifetimeMs > 0 ? Deadline.In(_platform.Time, nextInMs).EndTimestamp : long.MaxValue;
        _firstLogin!.TrySetResult(null);

        async Task<byte[]> Exchange(byte[] message)
        {
            var response = await SendAhead(_authenticate, new() { AuthBytes = message }, WhyRefused).ConfigureAwait(false);
            lifetimeMs = response.SessionLifetimeMs;
            return response.AuthBytes.ToArray();
        }
    }

    private LoginFailedException Fail(SaslException failure)
    {
        var text = $"SASL {_platform.Security!.Sasl!.Mechanism} authentication failed at {Address}: {failure.Message}";
        _platform.Security.Failed?.Invoke(text);
        var error = new LinkError(LinkFailure.Authentication, Address, text, failure);
        Break(error);
        return new(error);
    }

    private static string? WhyRefused(SaslAuthenticateResponse response) =>
        response.ErrorCode == ErrorCode.None ? null : response.ErrorMessage ?? response.ErrorCode.ProtocolName();

    private static string? WhyRefused(SaslHandshakeResponse response) => response.ErrorCode switch
    {
        ErrorCode.None => null,
        ErrorCode.UnsupportedSaslMechanism => $"the listener does not enable this mechanism. Set sasl.mechanism to one of: {string.Join(", ", response.Mechanisms)}",
        ErrorCode.IllegalSaslState => "the listener does not use SASL. Set security.protocol=PLAINTEXT or SSL",
        var other => other.ProtocolName(),
    };

    /// <summary>Sends a request of a login ahead of the queued ones. Only the sending loop calls this.</summary>
    private async Task<TResponse> SendAhead<TRequest, TResponse>(Api<TRequest, TResponse> api, TRequest request, Func<TResponse, string?> whyRefused)
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        var version = VersionOf(api);
        if (version < 0) throw new LoginFailedException(NoCommonVersion(api));
        using var frame = RequestFrame.Write(api, version, _options.ClientId, request);
        var deadline = Deadline.In(_platform.Time, _options.RequestTimeoutMs).EndTimestamp;
        var pending = new Pending<TRequest, TResponse>(api, version, Address, deadline, isInline: true) { HoldsRoom = false };
        lock (_gate)
        {
            if (_broken is not null) throw new LoginFailedException(_broken);
            frame.SetCorrelationId(pending.CorrelationId = ++_lastCorrelationId);

            // The response comes after those of earlier requests, which may be allowed to take longer.
            foreach (var earlier in _waiting) pending.Deadline = Math.Max(pending.Deadline, earlier.Deadline);
            _waiting.Add(pending);
            if (pending.Deadline < _timerAt) SetTimer(pending.Deadline);
        }

        var response = ReadResponse();
        await _stream.Send(frame.Bytes).ConfigureAwait(false);
        return await response.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

        // Runs on the receiving thread, so that a refusal is seen before the close that follows it.
        async Task<TResponse> ReadResponse()
        {
            var answer = await pending.Answer.ConfigureAwait(false);
            if (!answer.HasMessage) throw new LoginFailedException(answer.Error);
            return whyRefused(answer.Message) is { } reason ? throw Fail(new(reason)) : answer.Message;
        }
    }

    private sealed class LoginFailedException(LinkError error) : Exception(error.Text)
    {
        public LinkError Error => error;
    }
}
