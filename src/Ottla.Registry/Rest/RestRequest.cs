using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Schemas.Text;

namespace Ottla.Registry.Rest;

/// <summary>A request to the schema registry's REST API, independent of the transport over which it arrived.</summary>
/// <param name="method">GET, POST, PUT or DELETE.</param>
/// <param name="target">The path and the query, percent-encoded.</param>
/// <param name="body">JSON in UTF-8, or nothing.</param>
internal sealed class RestRequest(string method, string target, ReadOnlyMemory<byte> body)
{
    public string Method => method;

    public string Target => target;

    public ReadOnlyMemory<byte> Body => body;

    /// <summary>
    /// The path segments. They are decoded after splitting, because the subject of a Protobuf import contains slashes.
    /// </summary>
    public string[] Path { get; } =
        Array.ConvertAll(
            target.Split('?')[0].Split('/', StringSplitOptions.RemoveEmptyEntries),
            Uri.UnescapeDataString
        );

    private string? QueryString => target.Split('?', 2).ElementAtOrDefault(1);

    private ILookup<string, string> Query =>
        field ??= (QueryString ?? "")
            .Split('&')
            .Select(pair => pair.Split('=', 2))
            .ToLookup(
                pair => pair[0],
                pair => Uri.UnescapeDataString(pair.ElementAtOrDefault(1)?.Replace('+', ' ') ?? "")
            );

    /// <summary>
    /// Whether the subject is already resolved and authorized. A subject's `alias` config redirects requests to another
    /// subject, and a request that is forwarded to the leader of `_schemas` must not be redirected twice.
    /// </summary>
    public bool IsAliasResolved { get; private init; }

    /// <summary>
    /// Whether a handler must return <see cref="Decision.NeedsCompatibilityCheck"/> instead of running a compatibility
    /// check, of which only a few may run at once.
    /// </summary>
    public bool DefersCompatibilityCheck { get; private init; }

    public IEnumerable<string> ParameterNames => Query.Select(parameter => parameter.Key);

    public RestRequest AsAliasResolved() => new(method, target, body) { IsAliasResolved = true };

    public RestRequest DeferringCompatibilityCheck() =>
        new(method, target, body) { IsAliasResolved = IsAliasResolved, DefersCompatibilityCheck = true };

    public RestRequest WithPath(IEnumerable<string> path) => With(path, QueryString);

    /// <summary>
    /// Returns a copy with a query parameter overridden. The new value is put first, because <see cref="QueryValue"/>
    /// reads only the first.
    /// </summary>
    public RestRequest WithParameter(string name, string value) =>
        With(Path, $"{name}={Uri.EscapeDataString(value)}&{QueryString}");

    public IEnumerable<string> QueryValues(string parameter) => Query[parameter];

    public string? QueryValue(string parameter) =>
        QueryValues(parameter).FirstOrDefault() is { Length: > 0 } text ? text : null;

    public bool QueryFlag(string parameter) =>
        string.Equals(QueryValue(parameter), "true", StringComparison.OrdinalIgnoreCase);

    /// <summary>Applies `offset` and `limit`.</summary>
    public IEnumerable<T> Page<T>(IEnumerable<T> items)
    {
        var offset = QueryInt("offset") ?? 0;
        var limit = QueryInt("limit") ?? 0;
        return items.Skip(offset).Take(limit > 0 ? limit : int.MaxValue);
    }

    /// <summary>The body, by default without its null members.</summary>
    /// <exception cref="RestException">It is not a JSON object.</exception>
    public Dictionary<string, JsonElement> ParseJsonBody(bool withNulls = false)
    {
        try
        {
            var byteOrderMark = "\uFEFF"u8;
            var text = body.Span.StartsWith(byteOrderMark) ? body.Span[byteOrderMark.Length..] : body.Span;
            var json = JsonElement.Parse(text);

            // The result is not needed. This call throws now if a string is not valid Unicode, so that later reads of
            // the members cannot throw.
            CompactJson.Of(json);
            // If a member is repeated, its last value wins.
            return json.EnumerateObject()
                .Where(member => withNulls || member.Value.ValueKind != JsonValueKind.Null)
                .GroupBy(member => member.Name)
                .ToDictionary(member => member.Key, member => member.Last().Value);
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            throw new RestException(400, $"The request body must be a JSON object. {invalid.Message}");
        }
    }

    private RestRequest With(IEnumerable<string> path, string? query) =>
        new(method, $"/{string.Join('/', path.Select(Uri.EscapeDataString))}?{query}", body)
        {
            DefersCompatibilityCheck = DefersCompatibilityCheck,
        };

    private int? QueryInt(string parameter)
    {
        if (QueryValue(parameter) is not { } text)
            return null;
        if (int.TryParse(text, CultureInfo.InvariantCulture, out var number))
            return number;
        throw new RestException(400, $"The parameter {parameter} must be an integer.");
    }
}

/// <summary>
/// How up to date a node's copy of the `_schemas` topic must be before the node may send a response that it computed
/// from that copy.
/// </summary>
internal enum Freshness
{
    /// <summary>
    /// A newer record could make the response wrong, as for "not found" or "latest". The leader must confirm that there
    /// is no newer record.
    /// </summary>
    Confirmed,

    /// <summary>
    /// The response reports something that exists. The node first catches up with the leader, but uses its own copy if
    /// the leader is unavailable.
    /// </summary>
    BestEffort,

    /// <summary>The response stays correct whatever is registered later, so any copy will do.</summary>
    Any,
}

/// <summary>An HTTP status and a JSON body.</summary>
internal sealed record RestResponse(int Status, byte[] Body)
{
    public Freshness RequiredFreshness { get; init; }

    public static RestResponse Ok(JsonNode json) => new(200, RegistryJson.Of(json));

    public static RestResponse Ok(Action<Utf8JsonWriter> write) => new(200, RegistryJson.Of(write));

    public static RestResponse List(IEnumerable<JsonNode?> items) => Ok(new JsonArray([.. items]));

    /// <param name="code">
    /// Confluent's error code: an HTTP status, optionally with two more digits, such as 40401 for status 404.
    /// </param>
    /// <param name="message">For the user.</param>
    public static RestResponse Error(int code, string message) =>
        new(
            code < 1000 ? code : code / 100,
            RegistryJson.Of(new JsonObject { ["error_code"] = code, ["message"] = message })
        );
}

/// <summary>
/// The result of evaluating a request: the response, and the records to append to `_schemas`. The response may be sent
/// only after the records are committed.
/// </summary>
internal sealed record Decision(RestResponse Response, IReadOnlyList<RegistryRecord> Records)
{
    /// <summary>A sentinel, never sent: the request must be repeated with compatibility checks allowed.</summary>
    public static Decision NeedsCompatibilityCheck { get; } = new(new RestResponse(Status: 0, Body: []), Records: []);

    /// <summary>
    /// The request with its subject resolved and authorized, for forwarding to the leader. It is set only if there are
    /// records.
    /// </summary>
    public RestRequest? ResolvedRequest { get; init; }

    public static implicit operator Decision(RestResponse response) => new(response, []);
}
