using Ottla.Broker.Audit;
using Ottla.Broker.Cluster;
using Ottla.Broker.Net;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Security;

namespace Ottla.Broker.Access.Changes;

/// <summary>Reports each change that a request to the endpoint contains.</summary>
/// <remarks>
/// An endpoint is the handler of one API. This wrapper runs after authorization, so it sees only the allowed items of a
/// request. The authorizer writes the audit lines for the denied items.
/// </remarks>
internal sealed class AuditedEndpoint(Endpoint endpoint, ChangeAudit audit, ChangeLog log, PublishedMetadata cluster)
    : Endpoint(endpoint.Key, endpoint.Versions)
{
    /// <summary>
    /// The most changes that are logged for one request. This bounds memory, because an item takes only a few bytes on
    /// the wire and a request can hold very many. An extra audit line reports that the request had more items.
    /// </summary>
    private const int ChangesMax = 20_000;

    /// <summary>Wraps the endpoints that change something.</summary>
    public static IEnumerable<Endpoint> Wrap(
        IEnumerable<Endpoint> endpoints,
        ChangeLog log,
        PublishedMetadata cluster,
        TimeProvider time
    )
    {
        return endpoints.Select(endpoint =>
            log.Covers(endpoint.Key) && AuditOf(endpoint.Key, TopicName, time) is { } audit
                ? new AuditedEndpoint(endpoint, audit, log, cluster)
                : endpoint
        );

        string TopicName(string? name, Uuid id)
        {
            if (id.IsZero)
                return name ?? "";

            return cluster.Image.Topics.Find(id)?.Name ?? id.ToString();
        }
    }

    /// <summary>Null for an API that is not audited.</summary>
    public static ChangeAudit? AuditOf(ApiKey key, Func<string?, Uuid, string> topicName, TimeProvider time) =>
        TopicAudits.Of(key, topicName)
        ?? OffsetAudits.Of(key, topicName, time)
        ?? ConfigAudits.Of(key)
        ?? ClusterAudits.Of(key);

    public override void Read(ref MessageReader body, RequestContext context) => endpoint.Read(ref body, context);

    public override IMessage? Refuse(RequestContext context, ErrorCode error) => endpoint.Refuse(context, error);

    public override ValueTask<HandlerResult> Run(RequestContext context)
    {
        // A request without a network stream that was not forwarded comes from this process itself.
        var isFromThisNode = context.Stream is null && !context.IsForwarded;

        // Routine requests between brokers, such as a coordinator's transaction markers, are not audited either.
        if (isFromThisNode || RoutineRequests.IsRoutine(context, cluster))
            return endpoint.Run(context);

        var changes = ListChangesUpToLimit(context);
        return changes.Length == 0 ? endpoint.Run(context) : RunAndAudit(changes, context);
    }

    /// <summary>
    /// Returns the request's first <see cref="ChangesMax"/> changes, followed by a notice if it has more.
    /// </summary>
    private Change[] ListChangesUpToLimit(RequestContext context)
    {
        Change[] changes = [.. audit.ChangesOf(context).Take(ChangesMax + 1)];
        if (changes.Length > ChangesMax)
        {
            // The notice's key matches no result, so its outcome is logged as unknown.
            changes[^1] = new Change(
                Resource: "*",
                Detail: $"The request has more than {ChangesMax} items.",
                Key: new object()
            );
        }

        return changes;
    }

    private async ValueTask<HandlerResult> RunAndAudit(Change[] changes, RequestContext context)
    {
        var source = context.ToAuditSource();
        var metadataEnd = log.MetadataEnd;
        HandlerResult result = default;
        try
        {
            result = await endpoint.Run(context).ConfigureAwait(false);
            return result;
        }
        finally
        {
            log.Write(Key, ToAuditEvents(changes, source, result.Response), metadataEnd);
        }
    }

    /// <summary>
    /// Matches each requested change with its results in the response by key, to get its outcome. A top-level error
    /// applies to all changes. Without a result, the outcome is unknown.
    /// A result can carry the actual change, such as an ACL that a filter deleted, which is then logged instead of the
    /// requested one.
    /// </summary>
    private List<AuditEvent> ToAuditEvents(Change[] changes, AuditSource source, IMessage? response)
    {
        var allResults = response is null ? [] : audit.ResultsOf(response);
        var resultsByKey = GroupResultsByKey(allResults, changes);
        var error = (response as IErrorResponse)?.ErrorCode ?? ErrorCode.None;
        List<AuditEvent> events = [];
        foreach (var change in changes)
        {
            if (error != ErrorCode.None)
                Write(change, OutcomeOf(error));
            else if (!resultsByKey.TryGetValue(change.Key, out var resultsOfChange))
                Write(change, AuditEvent.Unknown);
            else
                resultsOfChange.ForEach(result => Write(result.Actual ?? change, OutcomeOf(result.Error)));
        }

        return events;

        void Write(Change change, string outcome) =>
            events.Add(
                new(AuditKind.Change, source, Key.ToString(), change.Resource, outcome, change.Detail)
                {
                    Topic = change.Topic,
                }
            );
    }

    /// <summary>Groups the results that belong to one of the changes, without duplicates.</summary>
    private static Dictionary<object, List<ChangeResult>> GroupResultsByKey(
        IEnumerable<ChangeResult> results,
        Change[] changes
    )
    {
        var keys = changes.Select(change => change.Key).ToHashSet();
        var requestedResults = results.Where(result => keys.Contains(result.Key)).Distinct();
        return requestedResults
            .GroupBy(result => result.Key)
            .ToDictionary(sameKey => sameKey.Key, sameKey => sameKey.ToList());
    }

    /// <summary>
    /// The outcome to log for an error code. A timeout is "unknown", because the change can still be committed.
    /// </summary>
    public static string OutcomeOf(ErrorCode error) =>
        error switch
        {
            ErrorCode.None => AuditEvent.Success,
            ErrorCode.RequestTimedOut => AuditEvent.Unknown,
            _ => error.ProtocolName(),
        };
}
