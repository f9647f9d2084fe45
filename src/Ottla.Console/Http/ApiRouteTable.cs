using Microsoft.AspNetCore.Http;

namespace Ottla.Console.Http;

internal sealed record ApiRoute(string Method, string Path);

/// <summary>
/// The HTTP handlers of the web console's API for one Kafka identity: a logged-in user, or the console's own
/// credentials. It is built once and then only read.
/// </summary>
/// <param name="close">Closes that identity's connections.</param>
internal sealed class ApiRouteTable(Action close)
{
    private readonly Dictionary<ApiRoute, RequestDelegate> _handlers = [];

    public IEnumerable<ApiRoute> Routes => _handlers.Keys;

    public RequestDelegate this[ApiRoute route] => _handlers[route];

    public ApiRouteTable Get(string path, RequestDelegate handler) => Add(new(HttpMethods.Get, path), handler);

    public ApiRouteTable Post(string path, RequestDelegate handler) => Add(new(HttpMethods.Post, path), handler);

    public void Close() => close();

    private ApiRouteTable Add(ApiRoute route, RequestDelegate handler)
    {
        _handlers.Add(route, handler);
        return this;
    }
}
