using System.Globalization;
using System.Text.Json;
using Ottla.Protocol.Wire;
using Ottla.Security;

namespace Ottla.Broker.Audit;

/// <summary>Formats the JSON lines of the audit log.</summary>
internal sealed class AuditLine(int nodeId, TimeProvider time)
{
    /// <summary>Clients choose most of these texts, so each is cut to this length.</summary>
    private const int TextCharsMax = 1_000;

    public static string NameOf(AuditKind kind) => kind.ToString().ToLowerInvariant();

    public string Of(AuditEvent audited) => Format(NameOf(audited.Kind), json =>
        {
            json.WriteString("principal", Truncate(audited.Source.Principal));
            json.WriteString("address", audited.Source.Address);
            json.WriteString("clientId", Truncate(audited.Source.ClientId));
            json.WriteString("listener", audited.Source.Listener);
            if (audited.Source.IsForwarded)
                json.WriteBoolean("forwarded", true);
            json.WriteString("action", audited.Action);
            json.WriteString("resource", Truncate(audited.Resource));
            json.WriteString("outcome", audited.Outcome);
            json.WriteString("detail", Truncate(audited.Detail));
        });

    public string FormatDropCount(AuditCategory category, long count) => Format("dropped", json =>
        {
            json.WriteString("of", NameOf(category.Kind));
            json.WriteString("action", category.Action);
            json.WriteBoolean("successful", category.IsSuccess);
            json.WriteNumber("count", count);
        });

    private string Format(string kind, Action<Utf8JsonWriter> writeMembers) =>
        JsonOutput.Text(json =>
        {
            json.WriteStartObject();
            json.WriteString(
                "time",
                time.GetUtcNow().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
            );
            json.WriteNumber("node", nodeId);
            json.WriteString("event", kind);
            writeMembers(json);
            json.WriteEndObject();
        });

    private static string? Truncate(string? text) =>
        text is { Length: > TextCharsMax } ? text[..TextCharsMax] + "..." : text;
}
