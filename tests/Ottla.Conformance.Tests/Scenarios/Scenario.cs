using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;
using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>A part of the script. It runs once on each cluster, and never states what a response must be.</summary>
internal abstract class Scenario
{
    /// <summary>A topic that never exists.</summary>
    protected static readonly Topic Missing = new("missing", new Uuid(7, 7));

    public required Session Session { get; init; }

    /// <summary>Where the compared requests go, if that listener serves their API.</summary>
    public Listener Listener { get; init; }

    /// <summary>The newest version to send, for the APIs where a feature level limits it.</summary>
    protected Dictionary<ApiKey, short> VersionLimits { get; } = [];

    public abstract Task Run();

    protected IEnumerable<short> Versions(ApiKey api, short since = 0, short until = short.MaxValue)
    {
        var served = ApiMessages.Find(api)!.StableVersions;
        var newest = Math.Min(until, VersionLimits.GetValueOrDefault(api, served.Max));
        for (var version = Math.Max(since, served.Min); version <= newest; version++)
            yield return version;
    }

    /// <summary>Returns a name that the same scenario on the other listener does not use.</summary>
    protected string Own(string name) => Listener == Listener.Broker ? name : $"direct-{name}";

    /// <summary>Compares the responses to the same request in every version.</summary>
    protected async Task Compare(string situation, IRequest request, short since = 0, short until = short.MaxValue)
    {
        foreach (var version in Versions(MessageFields.KeyOf(request), since, until))
            await CompareAt(version, situation, request);
    }

    /// <summary>Compares the responses in every version, for a request that cannot be repeated.</summary>
    protected async Task Compare<TRequest>(string situation, Func<short, TRequest> requestOf, short since = 0)
        where TRequest : IRequest<TRequest>
    {
        foreach (var version in Versions(TRequest.ApiKey, since))
            await CompareAt(version, situation, requestOf(version));
    }

    /// <summary>Sends the request as two users who may change nothing, and then as a super user.</summary>
    protected async Task<IResponse?> CompareAt(short version, string situation, IRequest request)
    {
        await CompareAs(User.Nobody, version, situation, request);
        await CompareAs(User.Viewer, version, situation, request);
        return await CompareAs(User.Anonymous, version, situation, request);
    }

    protected async Task<TResponse> CompareAt<TResponse>(short version, string situation, IRequest request) =>
        Assert.IsType<TResponse>(await CompareAt(version, situation, request));

    protected async Task CompareAs(User user, string situation, IRequest request)
    {
        foreach (var version in Versions(MessageFields.KeyOf(request)))
            await CompareAs(user, version, situation, request);
    }

    protected async Task<IResponse?> CompareAs(User user, short version, string situation, IRequest request)
    {
        var needsAuthorizer = user is not (User.Anonymous or User.Admin);
        if (needsAuthorizer && !Session.Cluster.HasAuthorizer)
            return null;

        var route = RouteOf(request, user);
        var response = await Session.Send(route, request, version);
        var name = route.Listener == Listener ? situation : $"{situation}, after requests to the controller";
        Session.Record(new Exchange(MessageFields.KeyOf(request), version, name, route), response);
        return response;
    }

    /// <summary>Sends a request that only prepares or reads the state, in the newest version.</summary>
    protected async Task<TResponse> Call<TResponse>(IRequest request, User user = User.Anonymous)
    {
        var api = ApiMessages.Find(MessageFields.KeyOf(request))!;
        var route = new Route(api.ServedByBroker ? Listener.Broker : Listener.Controller, user);
        return Assert.IsType<TResponse>(await Session.Send(route, request, Versions(api.Key).Last()));
    }

    protected Task<TResponse> CallUntil<TResponse>(IRequest request, Func<TResponse, bool> condition) =>
        TestWait.Until(() => Call<TResponse>(request), condition, request.GetType().Name);

    protected async Task<short> LevelOf(string feature)
    {
        var versions = await Call<ApiVersionsResponse>(ClusterScenario.ApiVersions());
        return versions.FinalizedFeatures.Find(finalized => finalized.Name == feature)?.MaxVersionLevel ?? 0;
    }

    protected Task<Topic> CreateTopic(string name, int partitions = 1, params (string Name, string? Value)[] configs) =>
        CreateTopic(TopicRequests.NewTopic(Own(name), partitions, replicas: 1, configs));

    protected async Task<Topic> CreateTopic(CreateTopicsRequest.CreatableTopic topic)
    {
        var created = (await Call<CreateTopicsResponse>(TopicRequests.Create(topic))).Topics[0];
        Assert.Equal(ErrorCode.None, created.ErrorCode);
        Session.Varying.Name(created.TopicId, topic.Name);
        return new Topic(topic.Name, created.TopicId);
    }

    protected async Task Append(Topic topic, Records records, int partition = 0)
    {
        var response = await Call<ProduceResponse>(TopicClient.ProduceTo(topic, records, partition: partition));
        Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
    }

    private Route RouteOf(IRequest request, User user)
    {
        var isServedByController = ApiMessages.Find(MessageFields.KeyOf(request))!.ServedByController;
        return new Route(isServedByController ? Listener : Listener.Broker, user);
    }
}
