using Microsoft.Extensions.Logging;
using Ottla.Configuration.Definitions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.Security;

namespace Ottla.Broker.Audit;

/// <summary>The range of the metadata log in which a request's change lies, if it has made one.</summary>
internal readonly record struct MetadataRange(Offset From, Offset To);

/// <summary>
/// Reports who has requested a change: each item to the audit log and the history, and one line of text for the
/// request to the node's log. Any thread.
/// </summary>
/// <remarks>
/// If audit lines go to the node's log, they replace the text. The text leaves out refused changes, which a client
/// can repeat without end.
/// </remarks>
internal sealed partial class ChangeLog(ILoggerFactory logs, AuditLog? audit, Func<Offset> metadataEnd)
{
    private const int ItemsMax = 50;
    private const int DetailCharsMax = 600;

    private readonly ILogger _log = logs.CreateLogger(LogSink.AdminRequestsCategory);

    /// <summary>Gets the items for the history. Set before the first connection is accepted.</summary>
    public Action<ApiKey, IEnumerable<AuditEvent>, MetadataRange>? OnApplied { get; set; }

    /// <summary>The end of the committed metadata. The caller reads it before a change.</summary>
    public Offset MetadataEnd => metadataEnd();

    /// <summary>Whether the changes of an API are reported anywhere.</summary>
    public bool Covers(ApiKey api) => audit is not null || !IsRoutine(api);

    /// <param name="changes">The items of one request.</param>
    public void Write(ApiKey api, IReadOnlyList<AuditEvent> changes, Offset metadataEndBefore)
    {
        foreach (var change in changes)
            audit?.Write(change);
        if (IsRoutine(api))
            return;

        var applied = changes.Where(change => MayBeApplied(change) && !IsPurgeOfStreams(change));
        OnApplied?.Invoke(api, applied, new MetadataRange(metadataEndBefore, MetadataEnd));
        if (audit is { HasOwnFile: false })
            return;

        var items = new ItemSummary(ItemsMax);
        foreach (var change in applied)
            items.Add(() => Describe(change));
        if (items.Count == 0)
            return;

        var source = changes[0].Source;
        var principal = Quote.Of(source.Principal);

        // Without spaces, a client ID cannot pose as the rest of the line.
        var clientId = Quote.Of(source.ClientId)?.Replace(" ", "%20", StringComparison.Ordinal);
        var client = $"client ID {clientId}{(source.IsForwarded ? ", forwarded" : "")}";
        LogRequest(_log, api, principal, source.Address, client, items);
    }

    /// <summary>Consumers and coordinators send these all the time.</summary>
    private static bool IsRoutine(ApiKey api) => api is ApiKey.OffsetCommit or ApiKey.WriteTxnMarkers;

    private static bool MayBeApplied(AuditEvent change) => change.Outcome is AuditEvent.Success or AuditEvent.Unknown;

    /// <summary>Kafka Streams deletes the consumed records of such topics every 30 s.</summary>
    private static bool IsPurgeOfStreams(AuditEvent change) =>
        change.Action == nameof(ApiKey.DeleteRecords)
        && change.Resource!.EndsWith("-repartition", StringComparison.Ordinal);

    private static string Describe(AuditEvent change)
    {
        var detail = change.Detail is null ? "" : $" ({Printable.Of(change.Detail, DetailCharsMax)})";
        var doubt = change.Outcome == AuditEvent.Unknown ? " with an unknown outcome" : "";
        return Quote.Of(change.Resource) + detail + doubt;
    }

    [LoggerMessage(
        EventId = 1632,
        Level = LogLevel.Information,
        Message = "{Api} by {Principal} from {Address} ({Client}): {Items}"
    )]
    private static partial void LogRequest(
        ILogger logger,
        ApiKey api,
        string? principal,
        string address,
        string client,
        ItemSummary items
    );
}
