using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Ottla.Tiering.Tests.Buckets;

/// <param name="Target">The path and the query.</param>
internal sealed record ReceivedRequest(string Method, string Target, Dictionary<string, string> Headers, string Body);

internal sealed record ScriptedResponse(int Status, string Body = "")
{
    public static ScriptedResponse Error(int status, string code, string message = "No") =>
        new(status, $"<Error><Code>{code}</Code><Message>{message}</Message></Error>");
}

/// <summary>An HTTP server on loopback, for responses that the emulators do not give.</summary>
internal sealed class ScriptedServer : IAsyncDisposable
{
    private readonly WebApplication _server;

    private ScriptedServer()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _server = builder.Build();
        _server.Run(Serve);
    }

    /// <summary>Returns the response to a request, or null to never respond.</summary>
    public required Func<ReceivedRequest, ScriptedResponse?> Respond { get; set; }

    public ConcurrentQueue<ReceivedRequest> Requests { get; } = new();

    public string Url => _server.Urls.Single();

    public static async Task<ScriptedServer> Start(Func<ReceivedRequest, ScriptedResponse?> respond)
    {
        var server = new ScriptedServer { Respond = respond };
        await server._server.StartAsync();
        return server;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private async Task Serve(HttpContext context)
    {
        var http = context.Request;
        using var body = new StreamReader(http.Body);
        var headers = http.Headers.ToDictionary(
            one => one.Key,
            one => $"{one.Value}",
            StringComparer.OrdinalIgnoreCase
        );
        var request = new ReceivedRequest(
            http.Method,
            http.Path + http.QueryString,
            headers,
            await body.ReadToEndAsync()
        );
        var response = Respond(request);
        Requests.Enqueue(request);
        if (response is null)
        {
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
            return;
        }

        context.Response.StatusCode = response.Status;
        context.Response.ContentType = response.Body.StartsWith('<') ? "application/xml" : "text/plain";
        context.Response.ContentLength = response.Body.Length;
        context.Response.Headers.ETag = "\"1\"";
        await context.Response.WriteAsync(response.Body);
    }
}
