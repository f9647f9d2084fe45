using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Ottla.RecordSets.Decoding;

namespace Ottla.Console.Records;

/// <summary>Writes the results of a record search to the page, as JSON lines with previews.</summary>
internal sealed class SearchResultWriter(HttpContext context)
{
    /// <param name="sortTime">
    /// The time by which the page sorts the record. It defaults to the record's timestamp.
    /// </param>
    public Task Write(DecodedRecord record, long? sortTime = null) =>
        Write(RecordLine.Of(record, sortTime ?? record.Stored.TimestampMs));

    public async Task Write(RecordLine line)
    {
        await JsonSerializer
            .SerializeAsync(context.Response.Body, line, RecordJson.Default.RecordLine, context.RequestAborted)
            .ConfigureAwait(false);
        await context.Response.Body.WriteAsync("\n"u8.ToArray(), context.RequestAborted).ConfigureAwait(false);
    }

    /// <summary>Sends progress or an error to the page at once.</summary>
    public async Task ReportProgress(RecordLine line)
    {
        await Write(line).ConfigureAwait(false);
        await context.Response.Body.FlushAsync(context.RequestAborted).ConfigureAwait(false);
    }
}
