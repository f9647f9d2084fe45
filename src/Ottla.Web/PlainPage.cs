namespace Ottla.Web;

/// <summary>What a page for machines answers, as probes and Prometheus ask for.</summary>
/// <param name="Status">Of HTTP.</param>
/// <param name="ContentType">Of the body.</param>
/// <param name="Write">Writes the body; only called once, and may take its time.</param>
public sealed record PlainAnswer(int Status, string ContentType, Func<Stream, CancellationToken, Task> Write)
{
    /// <summary>Beside those that every answer has; a value that is null leaves its header out.</summary>
    public IReadOnlyDictionary<string, string?> Headers { get; init; } = new Dictionary<string, string?>();

    /// <summary>A line of text.</summary>
    public static PlainAnswer Line(int status, string text) =>
        new(status, "text/plain; charset=utf-8", (body, cancellation) => body.WriteAsync(System.Text.Encoding.UTF8.GetBytes(text + "\n"), cancellation).AsTask());
}

/// <summary>GET of one path. It names nothing of ASP.NET, and is served without it until somebody wants more of the address.</summary>
/// <param name="Path">Exact.</param>
/// <param name="Answer">Of the query, without its question mark.</param>
public sealed record PlainPage(string Path, Func<string, PlainAnswer> Answer)
{
    /// <summary>Null if anyone may read the page.</summary>
    public AccessToken? Token { get; init; }

    internal PlainAnswer Serve(string query, string? authorization) => Token?.Refuse(authorization) ?? Answer(query);
}
