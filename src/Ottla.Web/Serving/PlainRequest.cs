using System.Text;

namespace Ottla.Web.Serving;

/// <summary>A request as probes and Prometheus write it: GET without a body. Whatever is not quite that is the web server's to judge.</summary>
internal sealed record PlainRequest(string Path, string Query, string Host, bool IsLast)
{
    public string? Authorization { get; private init; }

    /// <summary>Null where it is something else.</summary>
    /// <param name="head">All lines, without the empty one that ends them.</param>
    public static PlainRequest? Read(ReadOnlySpan<byte> head)
    {
        if (!Ascii.IsValid(head) || !head.StartsWith("GET /"u8)) return null;
        var lines = Encoding.ASCII.GetString(head).Split("\r\n");
        if (lines[0].Split(' ') is not [_, var target, "HTTP/1.1"]) return null;
        var (host, authorization, isLast) = ((string?)null, (string?)null, false);
        foreach (var line in lines.AsSpan(1))
        {
            var colon = line.IndexOf(':');
            if (colon <= 0) return null;
            var value = line[(colon + 1)..].Trim();
            switch (line[..colon].ToLowerInvariant())
            {
                case "host" when host is null:
                    host = value;
                    break;
                case "authorization":
                    authorization = value;
                    break;
                case "connection" when value.Equals("close", StringComparison.OrdinalIgnoreCase):
                    isLast = true;
                    break;
                case "connection" when value.Equals("keep-alive", StringComparison.OrdinalIgnoreCase):
                    break;
                // a second host, a body, an upgrade
                case "host" or "connection" or "content-length" or "transfer-encoding" or "expect" or "upgrade":
                    return null;
            }
        }

        var question = target.IndexOf('?');
        return host is null ? null
            : new(question < 0 ? target : target[..question], question < 0 ? "" : target[(question + 1)..], host, isLast) { Authorization = authorization };
    }
}
