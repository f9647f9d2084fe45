using Microsoft.Extensions.Logging;
using Ottla.Metadata.Image;
using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Cluster.Controllers;

/// <summary>
/// Keeps this controller's listeners and supported features registered with the active controller (KIP-919).
/// </summary>
/// <remarks>
/// Owns the loop `controller-enrolment`. Whenever an image lacks this node's current incarnation and `metadata.version`
/// supports controller registration, it sends one registration at a time and retries until it succeeds. The active
/// controller registers with itself in the same way.
/// </remarks>
internal sealed partial class ControllerRegistrationManager : IDisposable
{
    private const int RequestTimeoutMs = 10_000;
    private const int RetryMs = 100;
    private const int RetryMsMax = 10_000;

    private readonly ControllerRegistrationRequest _request;
    private readonly ControllerChannel _channel;
    private readonly NetworkPlatform _platform;
    private readonly Func<MetadataImage, bool> _supportsRegistration;
    private readonly ILogger _log;
    private readonly Action<Exception> _fault;
    private readonly EventLoop _loop;
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>Whether any image so far has contained this process's registration.</summary>
    private bool _wasRegistered;

    /// <summary>Whether another process with the same node ID has overwritten this process's registration.</summary>
    private bool _isReplaced;
    private bool _needsRegistration;
    private bool _isRegistering;

    /// <param name="request">The registration to send.</param>
    /// <param name="channel">The channel to the active controller. This instance owns and disposes it.</param>
    /// <param name="isSupported">Whether `metadata.version` supports controller registration.</param>
    /// <param name="platform">The clock and random source for the retry backoff.</param>
    /// <param name="log">Logs failed registrations.</param>
    /// <param name="fault">Receives unexpected exceptions.</param>
    /// <param name="loops">Where its loop runs.</param>
    public ControllerRegistrationManager(
        ControllerRegistrationRequest request,
        ControllerChannel channel,
        Func<MetadataImage, bool> isSupported,
        NetworkPlatform platform,
        ILogger log,
        Action<Exception> fault,
        ILoopScheduler loops
    )
    {
        (_request, _channel, _supportsRegistration, _platform, _log, _fault) = (
            request,
            channel,
            isSupported,
            platform,
            log,
            fault
        );
        _loop = new EventLoop("controller-enrolment", fault, loops);
    }

    /// <summary>Registers if the committed image lacks this incarnation. Any thread.</summary>
    public void OnMetadataCommitted(MetadataImage image) =>
        _loop.Post(() =>
        {
            var isRegistered =
                image.Cluster.Controllers.TryGetValue(_request.ControllerId, out var registration)
                && registration.IncarnationId == _request.IncarnationId;
            _wasRegistered |= isRegistered;
            _isReplaced = _wasRegistered && !isRegistered && registration is not null;
            _needsRegistration = !isRegistered && _supportsRegistration(image);
            MaybeRegister();
        });

    public void Dispose()
    {
        _stopping.Cancel();
        _channel.Dispose();
    }

    private void MaybeRegister()
    {
        if (!_needsRegistration || _isRegistering || _stopping.IsCancellationRequested)
            return;
        _isRegistering = true;
        _ = Register(_isReplaced);
    }

    private async Task Register(bool isReplaced)
    {
        try
        {
            if (isReplaced)
            {
                // The other process also re-registers. Without a delay, the two would flood the metadata log.
                LogRefused(
                    _log,
                    _request.ControllerId,
                    "another process has registered with its node.id. Give each node its own"
                );
                await Task.Delay(TimeSpan.FromMilliseconds(RetryMsMax), _platform.Time, _stopping.Token)
                    .ConfigureAwait(false);
            }

            for (var failures = 1; ; failures++)
            {
                var reply = await _channel
                    .Send(
                        NodeApis.ControllerRegistration,
                        _ => _request,
                        response => response.ErrorCode,
                        RequestTimeoutMs,
                        _stopping.Token
                    )
                    .ConfigureAwait(false);
                if (reply.Response is { ErrorCode: ErrorCode.None })
                    break;
                // The reply has its own error message if no response arrived. Otherwise the response holds the error.
                var reason = reply.ErrorMessage
                    ?? reply.Response!.ErrorMessage
                    ?? reply.Response.ErrorCode.ProtocolName();
                LogRefused(_log, _request.ControllerId, reason);
                await Task.Delay(
                        Backoff.After(failures, RetryMs, RetryMsMax, _platform.Random),
                        _platform.Time,
                        _stopping.Token
                    )
                    .ConfigureAwait(false);
            }

            // _needsRegistration is cleared when the image with the registration arrives.
            _loop.Post(() => _isRegistering = false);
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
#pragma warning disable CA1031 // handed to the fault handler, which ends the process
        catch (Exception fault)
#pragma warning restore CA1031
        {
            _fault(fault);
        }
    }

    [LoggerMessage(
        EventId = 1421,
        Level = LogLevel.Warning,
        Message = "Controller {Id} is not registered: {Why}; retrying"
    )]
    private static partial void LogRefused(ILogger logger, int id, string why);
}
