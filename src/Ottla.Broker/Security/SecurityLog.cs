using Microsoft.Extensions.Logging;
using Ottla.Configuration.Definitions;
using Ottla.Protocol.Primitives;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Security;

/// <summary>The audit log of a node: failed logins and denied operations.</summary>
/// <remarks>Any thread. Peers decide how often these happen, so the lines per second are limited; the metrics count every event.</remarks>
internal sealed partial class SecurityLog(ILoggerFactory logs, TimeProvider time)
{
    public const string AuthenticationLogger = "Authentication";
    public const string AuthorizerLogger = "Authorizer";
    private const int LinesPerSecondMax = 200;

    private readonly ILogger _authorizer = logs.CreateLogger(AuthorizerLogger);
    private readonly Lock _gate = new();
    private long _secondStart = time.GetTimestamp();
    private int _lines;

    public ILogger Authentication { get; } = logs.CreateLogger(AuthenticationLogger);

    public void LoginFailed(string? user, string host, string listener, string method, string reason)
    {
        if (MayWrite(Authentication, LogLevel.Information))
            LogLoginFailed(Authentication, user is null ? "" : $" for user {Quote.Of(user)}", host, method, listener, Quote.Within(reason)!.TrimEnd('.'));
    }

    public void Decided(Requester requester, Operation operation, ResourceType type, string name, ApiKey api, AccessDecision decision)
    {
        var level = decision.IsAllowed ? LogLevel.Debug : LogLevel.Information;
        if (!MayWrite(_authorizer, level)) return;
        LogDecision(_authorizer, level, requester.Principal, decision.IsAllowed ? "Allowed" : "Denied", operation.ProtocolName(), requester.Host, type,
            Quote.Of(name)!, api, decision.Explanation);
    }

    private bool MayWrite(ILogger logger, LogLevel level)
    {
        if (!logger.IsEnabled(level)) return false;
        lock (_gate)
        {
            if (time.GetElapsedTime(_secondStart).TotalSeconds >= 1)
            {
                if (_lines > LinesPerSecondMax) LogDropped(logger, _lines - LinesPerSecondMax, LinesPerSecondMax);
                (_secondStart, _lines) = (time.GetTimestamp(), 0);
            }

            return ++_lines <= LinesPerSecondMax;
        }
    }

    [LoggerMessage(EventId = 1601, Level = LogLevel.Information, Message = "Authentication failed{User} from {Host} ({Method}) on listener {Listener}: {Reason}.")]
    private static partial void LogLoginFailed(ILogger logger, string user, string host, string method, string listener, string reason);

    [LoggerMessage(EventId = 1602,
        Message = "Principal = {Principal} is {Result} operation = {Operation} from host = {Host} on resource = {Type}:LITERAL:{Name} for request = {Api}: {Basis}")]
    private static partial void LogDecision(
        ILogger logger, LogLevel level, string principal, string result, string operation, string host, ResourceType type, string name, ApiKey api, string basis);

    [LoggerMessage(EventId = 1603, Level = LogLevel.Warning, Message = "{Count} audit lines were dropped: the limit is {Limit} per second")]
    private static partial void LogDropped(ILogger logger, int count, int limit);
}
