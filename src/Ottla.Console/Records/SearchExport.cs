using Microsoft.AspNetCore.Http;
using Ottla.Client.Consuming;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Files;
using Ottla.RecordSets.Filters;
using Ottla.RecordSets.Reading;

namespace Ottla.Console.Records;

/// <summary>Streams all matches of a search into a file, as `ottla records export` does.</summary>
/// <remarks>A file has no place for a warning, so the export fails instead of leaving out a record.</remarks>
internal sealed class SearchExport(ConsoleCluster cluster, HttpContext context, SearchMemoryGuard memoryGuard)
{
    public required RecordFilter Filter { get; init; }

    public required RecordDecoder Decoder { get; init; }

    /// <summary>Whether the user has chosen a format or a schema. Otherwise JSON Lines has the stored bytes.</summary>
    public required bool HasChosenDecoding { get; init; }

    public required RegistryLookup Registry { get; init; }

    public static bool IsRequested(HttpRequest request) => request.Query["as"].ToString().Length > 0;

    public static RefusedException Incomplete(string problem, string alternative) =>
        new(
            $"{problem} The export would be incomplete. Retry, or {alternative}.",
            StatusCodes.Status503ServiceUnavailable
        );

    public async Task Run(SearchRange range, IsolationLevel isolation, bool showsAborted)
    {
        var (request, response, cancellation) = (context.Request, context.Response, context.RequestAborted);
        var format = request.Query["as"].ToString();
        if (format is not ("json" or "csv"))
            throw new RefusedException($"Unknown export format '{format}'. Use as=json or as=csv.");
        var isCsv = format == "csv";
        if (isCsv && showsAborted)
            throw new RefusedException("CSV cannot mark aborted messages. Export JSON lines, or do not show them.");
        var topic = request.RequiredQueryText("topic");
        var described = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        var partitionCounts = described.ToDictionary(found => found.Name, found => found.Partitions.Count);

        response.ContentType = isCsv ? "text/csv; charset=utf-8" : "application/x-ndjson; charset=utf-8";
        response.Headers.ContentDisposition = $"attachment; filename=\"{topic}.{(isCsv ? "csv" : "jsonl")}\"";
        var writer = new RecordExportWriter(response.BodyWriter, isCsv, cancellation);
        var export = new RecordExport(writer, partitionCounts, Registry, DecodingChoices.ReadFormats(request))
        {
            Decoder = isCsv || HasChosenDecoding ? Decoder : null,
        };

        await using var consumer = cluster.CreateScanConsumer(isolation, showsAborted, memoryGuard.TryAdmitResponse);
        var ranges = range.Partitions.Select(entry => new OffsetRange(entry.Key, entry.Value.From, entry.Value.To));
        var scan = new RecordScan(consumer, [.. ranges], SearchLimits.StallTimeout, cluster.Time)
        {
            OnProgress = _ => memoryGuard.ThrowIfResponseWasRejected(),
        };
        var hasFilter = !string.IsNullOrWhiteSpace(request.Query["filter"]);
        var matcher = new RecordMatcher(new RecordBounds(), hasFilter ? Filter : null, Decoder, ThrowIfRegistryFailed);
        await export.Run(scan, matcher, cancellation).ConfigureAwait(false);
    }

    /// <summary>The record might have matched if it had been decoded.</summary>
    private void ThrowIfRegistryFailed(string missingSchema)
    {
        if (Decoder.RegistryProblem is { } problem)
            throw Incomplete(problem, "export without a filter");
    }
}
