using Microsoft.AspNetCore.Http;

namespace Ottla.Web;

/// <summary>Which handler serves which path. Built once, then only read.</summary>
/// <remarks>An exact path goes before a prefix, a longer prefix before a shorter one. GET serves HEAD too. Paths are compared as the server has
/// decoded and normalised them, so none climbs out of its prefix.</remarks>
public sealed class Routes
{
    private readonly Dictionary<string, List<Route>> _exact = new(StringComparer.Ordinal);
    private readonly List<Route> _prefixes = [];

    /// <summary>Serves GET of one path.</summary>
    public Routes Get(string path, RequestDelegate handler) => On(HttpMethods.Get, path, handler);

    /// <summary>Serves one method of one path.</summary>
    public Routes On(string method, string path, RequestDelegate handler)
    {
        if (!_exact.TryGetValue(path, out var routes)) _exact.Add(path, routes = []);
        routes.Add(new Route(method, path, handler));
        return this;
    }

    /// <summary>Serves one method of every path that begins with a prefix and is not served more exactly; `/` takes what is left.</summary>
    public Routes Under(string method, string prefix, RequestDelegate handler)
    {
        _prefixes.Add(new Route(method, prefix, handler));
        _prefixes.Sort(static (a, b) => b.Path.Length.CompareTo(a.Path.Length));
        return this;
    }

    /// <summary>Serves pages for machines.</summary>
    public Routes Add(IReadOnlyList<PlainPage> pages)
    {
        foreach (var page in pages)
        {
            Get(page.Path, context =>
                Answer(context, page.Serve(context.Request.QueryString.Value is ['?', .. var query] ? query : "", context.Request.Headers.Authorization)));
        }

        return this;
    }

    /// <summary>Serves GET of one path to those who have the token; to anyone if it is null.</summary>
    public Routes Get(string path, AccessToken? token, RequestDelegate handler) =>
        Get(path, context => token?.Refuse(context.Request.Headers.Authorization) is { } refusal ? Answer(context, refusal) : handler(context));

    /// <summary>The handler; else null and the methods that this path does have, none where it is unknown.</summary>
    internal RequestDelegate? Find(string method, string path, out IReadOnlyList<string> others)
    {
        others = [];
        if (HttpMethods.IsHead(method)) method = HttpMethods.Get;
        if (_exact.TryGetValue(path, out var exact) && Choose(exact, method, ref others) is { } handler) return handler;
        return others.Count > 0 ? null : Choose(_prefixes.FindAll(route => path.StartsWith(route.Path, StringComparison.Ordinal)), method, ref others);
    }

    private static Task Answer(HttpContext context, PlainAnswer answer)
    {
        (context.Response.StatusCode, context.Response.ContentType) = (answer.Status, answer.ContentType);
        foreach (var (name, value) in answer.Headers) context.Response.Headers[name] = value;
        return answer.Write(context.Response.Body, context.RequestAborted);
    }

    private static RequestDelegate? Choose(List<Route> routes, string method, ref IReadOnlyList<string> others)
    {
        if (routes.Find(route => HttpMethods.Equals(route.Method, method)) is { } found) return found.Handler;
        others = [.. routes.Select(route => route.Method).Distinct()];
        return null;
    }

    private sealed record Route(string Method, string Path, RequestDelegate Handler);
}
