using Ottla.Protocol.Extensions;

namespace Ottla.Diagnosis.History;

/// <summary>One change, however many brokers have recorded it.</summary>
/// <param name="By">
/// Empty if that is unknown or hidden. It has several entries if their requests were concurrent.
/// </param>
public sealed record MergedChange(HistoryBody.Change Change, IReadOnlyList<HistoryBody.Requester> By);

/// <summary>Merges the changes of all brokers, and connects each with the request that has caused it.</summary>
/// <remarks>
/// Every broker records a committed change, and only one its request. They belong together if they concern the same
/// resource and their ranges of the metadata log overlap, so the brokers' clocks do not matter.
/// </remarks>
public static class ChangeList
{
    /// <summary>Returns the changes, the oldest first.</summary>
    public static List<MergedChange> Merge(IEnumerable<BrokerHistory> histories)
    {
        var byResource = histories
            .SelectMany(history => history.Body.Changes)
            .GroupBy(change => (change.ResourceType, change.ResourceName));
        return
        [
            .. byResource
                .SelectMany(MergeResource)
                .OrderBy(merged => merged.Change.TimeMs)
                .ThenBy(merged => merged.Change.Kind),
        ];
    }

    private static IEnumerable<MergedChange> MergeResource(IEnumerable<HistoryBody.Change> entries)
    {
        var committed = entries.Where(entry => entry.Source == ChangeSource.Committed);
        var requests = entries.Except(committed).OrderBy(request => request.MetadataTo).ToList();
        var widestRange = requests.Select(request => request.MetadataTo - request.MetadataFrom).Append(0).Max();
        var unexplained = requests.ToHashSet();
        foreach (var change in committed.GroupBy(IdentityOf).SelectMany(WithoutCopies))
        {
            var candidates = requests
                .Skip(IndexOfFirstAfter(requests, change.MetadataFrom))
                .TakeWhile(request => request.MetadataTo - widestRange < change.MetadataTo);
            var causes = candidates.Where(request => MayHaveCaused(request, change)).ToList();
            unexplained.ExceptWith(causes);
            var requesters = causes.Select(request => request.By).OfType<HistoryBody.Requester>();
            yield return new MergedChange(
                change,
                [.. requesters.DistinctBy(by => (by.Principal, by.Host, by.ClientId))]
            );
        }

        // A controller on the same node or another one records a forwarded request again.
        var distinct = unexplained.DistinctBy(request =>
            request.Kind == ChangeKind.Operation ? (object)request : RepetitionOf(request)
        );
        foreach (var request in distinct)
            yield return new MergedChange(request, request.By is null ? [] : [request.By]);
    }

    private static object IdentityOf(HistoryBody.Change change) =>
        (change.Kind, change.Action, change.Setting, change.OldValue, change.NewValue);

    private static object RepetitionOf(HistoryBody.Change request) =>
        (request.Setting, request.By?.Principal, request.By?.Host, request.TimeMs / TimeSpan.MillisecondsPerMinute);

    /// <summary>Of the copies of one change, it keeps the earliest time and the narrowest range.</summary>
    private static IEnumerable<HistoryBody.Change> WithoutCopies(IEnumerable<HistoryBody.Change> equal)
    {
        List<HistoryBody.Change> distinct = [];
        foreach (var copy in equal.OrderBy(change => change.MetadataTo))
        {
            if (distinct is [.., var kept] && Overlap(kept, copy))
                (kept.TimeMs, kept.MetadataFrom) = (
                    Math.Min(kept.TimeMs, copy.TimeMs),
                    Math.Max(kept.MetadataFrom, copy.MetadataFrom)
                );
            else
                distinct.Add(copy);
        }

        return distinct;
    }

    private static bool Overlap(HistoryBody.Change one, HistoryBody.Change other) =>
        Math.Max(one.MetadataFrom, other.MetadataFrom) < Math.Min(one.MetadataTo, other.MetadataTo);

    private static bool MayHaveCaused(HistoryBody.Change request, HistoryBody.Change change) =>
        Overlap(request, change)
        && request.Kind switch
        {
            // A topic's configs come and go with it.
            ChangeKind.Topic => change.Kind is ChangeKind.Topic or ChangeKind.Config && change.Action == request.Action,
            ChangeKind.Acl => change.Kind == ChangeKind.Acl && change.Action == request.Action,
            _ => change.Kind == request.Kind,
        };

    private static int IndexOfFirstAfter(List<HistoryBody.Change> requests, long offset)
    {
        var endsLater = Comparer<HistoryBody.Change>.Create((request, _) => request.MetadataTo <= offset ? -1 : 1);
        return ~requests.BinarySearch(new HistoryBody.Change(), endsLater);
    }
}
