using Ottla.Protocol.Extensions;

namespace Ottla.Diagnosis.History;

/// <summary>
/// A change or a jump of an offset, in words. Null stands for a value that is absent, unknown or hidden.
/// </summary>
/// <param name="Resource">Such as `Topic:orders`.</param>
public sealed record ChangeRow(long TimeMs, string Resource, string Change, string? OldValue, string? NewValue)
{
    public string? Principal { get; private init; }

    public string? Host { get; private init; }

    public string? ClientId { get; private init; }

    /// <summary>Returns the oldest first.</summary>
    public static List<ChangeRow> ListOf(IReadOnlyList<BrokerHistory> histories)
    {
        var jumps = histories.SelectMany(history => history.Body.Jumps).Select(Of);
        return [.. ChangeList.Merge(histories).Select(Of).Concat(jumps).OrderBy(row => row.TimeMs)];
    }

    public static ChangeRow Of(MergedChange merged)
    {
        var change = merged.Change;
        var resource =
            change.ResourceName.Length == 0 ? change.ResourceType : $"{change.ResourceType}:{change.ResourceName}";
        return new ChangeRow(change.TimeMs, resource, Describe(change), change.OldValue, change.NewValue).With(
            merged.By
        );
    }

    private static ChangeRow Of(HistoryBody.Jump jump)
    {
        var isFirst = jump.From < 0;
        var kind = jump.WasOutOfRange ? "move from a deleted offset" : "reset";
        var change = $"{(isFirst ? "first commit" : kind)} in {jump.Topic}-{jump.Partition}";
        var resource = $"{HistoryMessages.GroupType}:{jump.Group}";
        var row = new ChangeRow(jump.TimeMs, resource, change, isFirst ? null : $"{jump.From}", $"{jump.To}");
        return row.With(jump.By is null ? [] : [jump.By]);
    }

    private static string Describe(HistoryBody.Change change) =>
        change switch
        {
            { Source: ChangeSource.Attempted } => $"{change.Setting} with an unknown outcome",
            { Kind: ChangeKind.Operation } => change.Setting,
            { Source: ChangeSource.Requested } => $"{change.Setting} without a recorded effect",
            { Kind: ChangeKind.Topic, Action: ChangeAction.Created } => "created",
            { Kind: ChangeKind.Topic, Action: ChangeAction.Deleted } => "deleted",
            { Kind: ChangeKind.Acl, Action: ChangeAction.Created } => "added ACL",
            { Kind: ChangeKind.Acl } => "removed ACL",
            { Action: ChangeAction.Created } => $"set {change.Setting}",
            { Action: ChangeAction.Deleted } => $"removed {change.Setting}",
            _ => $"changed {change.Setting}",
        };

    private ChangeRow With(IReadOnlyList<HistoryBody.Requester> by)
    {
        return this with
        {
            Principal = Join(requester => requester.Principal),
            Host = Join(requester => requester.Host),
            ClientId = Join(requester => requester.ClientId),
        };

        string? Join(Func<HistoryBody.Requester, string> part) =>
            string.Join(" or ", by.Select(part).Distinct()) is { Length: > 0 } text ? text : null;
    }
}
