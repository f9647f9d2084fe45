using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;

namespace Ottla.Console.Tests.Connectors;

internal sealed record WorkerResponse(int Status, string Body = "");

/// <summary>The REST API of a Connect worker with a source, and a sink whose second task has failed.</summary>
internal sealed class MockWorker : IDisposable
{
    public const string Password = "hunter-2";

    public const string Trace =
        "org.apache.kafka.connect.errors.ConnectException: Exiting WorkerSinkTask\n\tat Task.poll(Task.java:1)\n"
        + "Caused by: java.lang.RuntimeException: wrapped\n\t... 3 more\n"
        + $"Caused by: java.sql.SQLException: <b>login</b> refused\nfor {Password}\n\tat Driver.open(Driver.java:2)\n";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public MockWorker()
    {
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _ = Accept();
    }

    public int Port { get; }

    public string Url => $"http://127.0.0.1:{Port}";

    public X509Certificate2? Certificate { get; set; }

    public string Name { get; set; } = "archive";

    public string State { get; private set; } = "RUNNING";

    public bool Hangs { get; set; }

    /// <summary>Gets the method and path. Where it returns null, the worker responds as usual.</summary>
    public Func<string, WorkerResponse?> Override { get; set; } = _ => null;

    public ConcurrentQueue<string> Requests { get; } = [];

    public ConcurrentQueue<string> Headers { get; } = [];

    public IEnumerable<string> Changes => Requests.Where(request => !request.StartsWith("GET"));

    private string Listing =>
        $$"""
            {
              {{JsonSerializer.Serialize(Name)}}: {
                "info": { "config": {
                  "topics": "orders, payroll", "consumer.override.group.id": "billing",
                  "connection.password": "{{Password}}", "table": "private-table", "unset": null
                } },
                "status": { "type": "sink", "connector": { "state": "{{State}}", "worker_id": "w:1" }, "tasks": [
                  { "id": 0, "state": "{{State}}", "worker_id": "w:1" },
                  { "id": 1, "state": "FAILED", "worker_id": "w:2", "trace": {{JsonSerializer.Serialize(Trace)}} }
                ] }
              },
              "reader": { "info": null, "status": { "type": "source", "connector": { "state": "RUNNING" }, "tasks": [] } }
            }
            """;

    public void Dispose() => _listener.Dispose();

    private WorkerResponse Respond(string request)
    {
        if (request.StartsWith("GET"))
            return new(200, request.EndsWith("/topics") ? """{"reader":{"topics":["orders"]}}""" : Listing);
        if (request.StartsWith("PUT"))
            State = request.EndsWith("/pause") ? "PAUSED" : "RUNNING";
        return new(202);
    }

    private async Task Accept()
    {
        try
        {
            while (true)
                _ = Serve(await _listener.AcceptSocketAsync());
        }
        catch (Exception stopped) when (stopped is SocketException or InvalidOperationException)
        {
            // The worker has been disposed of.
        }
    }

    private async Task Serve(Socket socket)
    {
        await using var plain = new NetworkStream(socket, ownsSocket: true);
        await using var tls = new SslStream(plain);
        try
        {
            if (Certificate is not null)
                await tls.AuthenticateAsServerAsync(Certificate);
            await Exchange(Certificate is null ? plain : tls);
        }
        catch (Exception closed) when (closed is IOException or AuthenticationException)
        {
            // The client has refused the certificate or the response.
        }
    }

    private async Task Exchange(Stream stream)
    {
        using var reader = new StreamReader(stream);
        if (await reader.ReadLineAsync() is not { } line)
            return;
        while (await reader.ReadLineAsync() is { Length: > 0 } header)
            Headers.Enqueue(header);
        var request = line.Replace(" HTTP/1.1", "");
        Requests.Enqueue(request);
        if (Hangs)
        {
            await reader.ReadToEndAsync();
            return;
        }

        var (status, body) = Override(request) ?? Respond(request);
        var head = $"HTTP/1.1 {status} Mock\r\nLocation: {Url}/moved\r\nContent-Length: {body.Length}";
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"{head}\r\n\r\n{body}"));
    }
}
