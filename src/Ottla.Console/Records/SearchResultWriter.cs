using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Ottla.Console.Http;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Files;

namespace Ottla.Console.Records;

/// <summary>
/// Writes the results of a record search in the web console to the HTTP response: JSON lines with previews for the
/// browser's page, or an export file with whole keys and values.
/// </summary>
internal sealed class SearchResultWriter
{
    private readonly HttpContext _context;
    private readonly RecordExportWriter? _file;
    private readonly bool _isJsonLines;

    private SearchResultWriter(HttpContext context, RecordExportWriter? file, bool isJsonLines) =>
        (_context, _file, _isJsonLines) = (context, file, isJsonLines);

    /// <summary>Whether the output goes to the page, which also accepts progress and error lines.</summary>
    public bool IsForDisplay => _file is null;

    public static bool IsExport(HttpRequest request) => request.Query["as"].ToString().Length > 0;

    /// <summary>Ends an export that would lack records, because a file has no place for a warning.</summary>
    public static RefusedException IncompleteExport(string problem, string alternative) =>
        new(
            $"{problem} The export would be incomplete. Retry, or {alternative}.",
            StatusCodes.Status503ServiceUnavailable
        );

    /// <summary>Creates a writer for an export with `as=json` or `as=csv`, or else for the page.</summary>
    public static SearchResultWriter For(HttpContext context, string topic)
    {
        var format = context.Request.Query["as"].ToString();
        if (format is not ("" or "json" or "csv"))
            throw new RefusedException($"Unknown export format '{format}'. Use as=json or as=csv.");
        var response = context.Response;
        response.ContentType = format == "csv" ? "text/csv; charset=utf-8" : "application/x-ndjson; charset=utf-8";
        if (format.Length == 0)
            return new SearchResultWriter(context, file: null, isJsonLines: false);

        var isCsv = format == "csv";
        response.Headers.ContentDisposition = $"attachment; filename=\"{topic}.{(isCsv ? "csv" : "jsonl")}\"";
        var file = new RecordExportWriter(response.BodyWriter, isCsv, context.RequestAborted);
        return new SearchResultWriter(context, file, isJsonLines: !isCsv);
    }

    /// <param name="sortTime">
    /// The time by which the page sorts the record. It defaults to the record's timestamp.
    /// </param>
    public Task Write(DecodedRecord record, long? sortTime = null)
    {
        if (_file is null)
            return Write(RecordLine.Of(record, sortTime ?? record.Stored.TimestampMs));

        // CSV shows records decoded, as the page does. JSON Lines keeps the stored bytes, unless the user supplied a
        // schema.
        if (!_isJsonLines)
            return _file.Write(record.ForDisplay);
        var isDecoded = !ReferenceEquals(record.ForExport, record.Stored);
        return _file.Write(record.ForExport, new RecordLabels(IsDecoded: isDecoded));
    }

    /// <summary>Writes one line. Use it only if <see cref="IsForDisplay"/> is true.</summary>
    public async Task Write(RecordLine line)
    {
        await JsonSerializer
            .SerializeAsync(_context.Response.Body, line, RecordJson.Default.RecordLine, _context.RequestAborted)
            .ConfigureAwait(false);
        await _context.Response.Body.WriteAsync("\n"u8.ToArray(), _context.RequestAborted).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends progress or an error to the page. An export contains only records, so it is only flushed or completed.
    /// </summary>
    public async Task ReportProgress(RecordLine line)
    {
        if (IsForDisplay)
            await Write(line).ConfigureAwait(false);
        else if (line.IsDone == true)
            await _file!.Complete().ConfigureAwait(false);
        await _context.Response.Body.FlushAsync(_context.RequestAborted).ConfigureAwait(false);
    }
}
