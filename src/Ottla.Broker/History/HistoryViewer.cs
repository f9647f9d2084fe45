using Ottla.Broker.Net;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Extensions;
using Ottla.Security.Authorization;

namespace Ottla.Broker.History;

/// <summary>Selects what a request asks for and its user may see today. One thread at a time.</summary>
/// <remarks>
/// An entry needs the right that describing its resource needs. Who has made it needs Describe on the cluster.
/// </remarks>
internal sealed class HistoryViewer(HistoryRequestBody request, RequestContext context)
{
    private readonly Dictionary<(Operation, ResourceType, string), bool> _decisions = [];
    private readonly bool _seesCluster = context.Allows(Operation.Describe, ResourceType.Cluster);
    private readonly bool _seesClusterConfigs = context.Allows(Operation.DescribeConfigs, ResourceType.Cluster);

    /// <summary>Returns null if the change is not to be returned. It may modify the change.</summary>
    public HistoryBody.Change? Select(HistoryBody.Change change)
    {
        if (!IsInRange(change.TimeMs) || !IsRequested(change) || !Sees(change))
            return null;
        if (change is { Source: not ChangeSource.Committed, Kind: not ChangeKind.Operation } && !_seesCluster)
            return null;

        if (!_seesCluster)
            change.By = null;
        return change;
    }

    public HistoryBody.Jump? Select(HistoryBody.Jump jump)
    {
        if (!IsInRange(jump.TimeMs) || !ShowsTopic(jump.Topic) || !ShowsGroup(jump.Group))
            return null;
        if (!_seesCluster)
            jump.By = null;
        return jump;
    }

    public HistoryBody.Sample Select(HistoryBody.Sample sample)
    {
        var lags = sample.Lags.FindAll(lag => request.WantsLags && ShowsGroup(lag.Group) && ShowsTopic(lag.Topic));
        var topics = sample.Topics.FindAll(topic => request.WantsSizes && ShowsTopic(topic.Name));
        return new HistoryBody.Sample
        {
            LacksGroups = sample.LacksGroups,
            Lags = request.IsSummed && lags.Count > 0 ? [SampleSums.Of(lags)] : lags,
            Topics = request.IsSummed && topics.Count > 0 ? [SampleSums.Of(topics)] : topics,
            Disks = request.WantsSizes && _seesCluster ? sample.Disks : [],
        };
    }

    private bool IsInRange(long timeMs) => timeMs >= request.FromMs && timeMs <= request.ToMs;

    private bool ShowsTopic(string name) =>
        (request.Topic ?? name) == name && Allows(Operation.Describe, ResourceType.Topic, name);

    private bool ShowsGroup(string id) =>
        (request.Group ?? id) == id && Allows(Operation.Describe, ResourceType.Group, id);

    private bool IsRequested(HistoryBody.Change change) =>
        change.ResourceType switch
        {
            _ when request is { Topic: null, Group: null } => true,
            HistoryMessages.TopicType => change.ResourceName == request.Topic,
            HistoryMessages.GroupType => change.ResourceName == request.Group
                || (request.Group is null && change.Topic == request.Topic),
            _ => false,
        };

    private bool Sees(HistoryBody.Change change)
    {
        if (change.Kind is ChangeKind.Acl or ChangeKind.User)
            return _seesCluster;
        if (change.Topic is { } topic && !Allows(Operation.Describe, ResourceType.Topic, topic))
            return false;

        var isConfig = change.Kind is ChangeKind.Config or ChangeKind.Quota;
        var operation = isConfig ? Operation.DescribeConfigs : Operation.Describe;
        return change.ResourceType switch
        {
            HistoryMessages.TopicType => Allows(operation, ResourceType.Topic, change.ResourceName),
            HistoryMessages.GroupType => Allows(operation, ResourceType.Group, change.ResourceName),
            _ => isConfig ? _seesClusterConfigs : _seesCluster,
        };
    }

    private bool Allows(Operation operation, ResourceType type, string name)
    {
        if (!_decisions.TryGetValue((operation, type, name), out var isAllowed))
            _decisions[(operation, type, name)] = isAllowed = context.Allows(operation, type, name);
        return isAllowed;
    }
}
