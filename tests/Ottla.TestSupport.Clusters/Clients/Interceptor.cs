using System.Net;

namespace Ottla.TestSupport.Clients;

/// <summary>Counts the requests to a registry, and fails them on demand.</summary>
internal sealed class Interceptor() : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
{
    private int _requests;

    public int Requests => _requests;

    public HttpStatusCode? Failure { get; set; }

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        Interlocked.Increment(ref _requests);
        return Failure is { } status
            ? Task.FromResult(new HttpResponseMessage(status))
            : base.SendAsync(request, cancellationToken);
    }
}
