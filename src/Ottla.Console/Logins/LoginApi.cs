using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Security.Claims;
using System.Security.Principal;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Ottla.Configuration.Settings;
using Ottla.Console.Http;

namespace Ottla.Console.Logins;

internal sealed record LoginRequest(string User, string Password);

/// <summary>The door of the console: who has a session passes. Without users everybody does.</summary>
/// <remarks>
/// The cookie is for this server alone (SameSite=Strict, HttpOnly), and what changes something is refused to pages of others before it comes here.
/// Passwords are hashed one at a time, so that guesses cost one processor at most; whoever waited is judged anew when his turn comes.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore holds nothing of the system, and visitors may outlive the table of routes.")]
internal sealed partial class LoginApi(IReadOnlyList<ConsoleUser> users, TimeProvider time, ILogger log)
{
    private readonly Sessions _sessions = new(time);
    private readonly Guesses _guesses = new(time);
    private readonly SemaphoreSlim _hashing = new(1);

    /// <summary>Lets only those pass who are logged in, and says who it is.</summary>
    public RequestDelegate Guard(RequestDelegate next) => users.Count == 0 ? next : Api.Stream(context =>
    {
        var token = context.Request.Cookies[CookieOf(context.Request)];
        if (token is null) throw new RefusedException("Log in first.", StatusCodes.Status401Unauthorized);
        var user = _sessions.UserOf(token) ?? throw new RefusedException("Your session has expired. Log in again.", StatusCodes.Status401Unauthorized);
        context.User = new ClaimsPrincipal(new GenericIdentity(user));
        return next(context);
    });

    public async Task Enter(HttpContext context)
    {
        if (users.Count == 0) throw new RefusedException("This console does not require a login.");
        var login = await Api.Read(context, AnswerJson.Default.LoginRequest).ConfigureAwait(false);
        var address = context.Connection.RemoteIpAddress;
        await _hashing.WaitAsync(context.RequestAborted).ConfigureAwait(false);
        try
        {
            Judge(login, address, context.Response);
        }
        finally
        {
            _hashing.Release();
        }

        var from = address?.ToString() ?? "?";
        LogEntered(log, login.User, from);
        // behind a proxy with TLS the browser is to keep it from connections without
        var isSecure = context.Request.Headers.Origin.ToString().StartsWith("https://", StringComparison.OrdinalIgnoreCase);
        context.Response.Cookies.Append(
            CookieOf(context.Request), _sessions.Begin(login.User), new CookieOptions { HttpOnly = true, SameSite = SameSiteMode.Strict, Path = "/", Secure = isSecure });
        await Api.Write(context, AnswerJson.Default.DoneAnswer, new DoneAnswer($"{login.User} is logged in.")).ConfigureAwait(false);
    }

    public Task Leave(HttpContext context)
    {
        var cookie = CookieOf(context.Request);
        if (context.Request.Cookies[cookie] is { } token) _sessions.End(token);
        context.Response.Cookies.Delete(cookie);
        return Api.Write(context, AnswerJson.Default.DoneAnswer, new DoneAnswer("You are logged out."));
    }

    /// <summary>Browsers keep one set of cookies for all ports of a host, where several nodes may be.</summary>
    private static string CookieOf(HttpRequest request) => $"ottla-{request.Host.Port ?? 80}";

    private void Judge(LoginRequest login, IPAddress? address, HttpResponse response)
    {
        if (_guesses.WaitOf(address) is { Ticks: > 0 } wait)
        {
            var seconds = (int)Math.Ceiling(wait.TotalSeconds);
            response.Headers.RetryAfter = seconds.ToString(CultureInfo.InvariantCulture);
            throw new RefusedException($"Too many failed logins. Try again in {seconds} s.", StatusCodes.Status429TooManyRequests);
        }

        // a name that nobody has takes as long as a wrong password
        var user = users.FirstOrDefault(user => user.Name == login.User);
        if (Passwords.Matches(user ?? users[0], login.Password) && user is not null)
        {
            _guesses.Right(address);
            return;
        }

        _guesses.Wrong(address);
        var from = address?.ToString() ?? "?";
        LogRefused(log, from);
        throw new RefusedException("Invalid user name or password.", StatusCodes.Status403Forbidden);
    }

    [LoggerMessage(EventId = 1951, Level = LogLevel.Information, Message = "{User} logged in from {Host}")]
    private static partial void LogEntered(ILogger logger, string user, string host);

    [LoggerMessage(EventId = 1952, Level = LogLevel.Warning, Message = "Login from {Host} failed: invalid user name or password")]
    private static partial void LogRefused(ILogger logger, string host);
}
