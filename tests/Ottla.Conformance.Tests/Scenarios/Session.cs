using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Sends the script's requests to one cluster, one at a time, and records the responses.</summary>
/// <remarks>
/// A broker learns of a change of the metadata some time after the controller has responded. So a request that follows
/// such a change first waits until the broker has applied it.
/// </remarks>
internal sealed class Session(ComparedCluster cluster) : IDisposable
{
    /// <summary>A topic whose config changes show how far the broker has applied the metadata log.</summary>
    public const string BarrierTopic = "barrier";

    private static readonly Route _superUser = new(Listener.Broker, User.Anonymous);
    private static readonly string[] _changingVerbs =
    [
        "Alter",
        "Assign",
        "Create",
        "Delete",
        "Elect",
        "Expire",
        "Incremental",
        "Renew",
        "Unregister",
        "Update",
    ];

    private readonly AnyVersionClient _client = new(cluster);
    private long _barrierValue = int.MaxValue;
    private bool _hasChangedMetadata;

    public ComparedCluster Cluster => cluster;

    public VaryingValues Varying { get; } = new(cluster);

    public Transcript Transcript { get; } = new();

    public async Task<IResponse?> Send(Route route, IRequest request, short version)
    {
        var api = ApiMessages.Find(MessageFields.KeyOf(request))!;
        var changesMetadata = api.ServedByController && _changingVerbs.Any(api.Name.StartsWith);
        if (_hasChangedMetadata && !changesMetadata)
            await WaitForMetadata();

        _hasChangedMetadata |= changesMetadata;
        return await _client.Send(route, request, version);
    }

    public void Record(Exchange exchange, IResponse? response) =>
        Transcript.Add(exchange, new ResponseFields(Varying).Of(response));

    /// <summary>Kafka shows an image before it has applied it, so only a second change proves that it has.</summary>
    public async Task WaitForMetadata()
    {
        await ChangeBarrierAndWait();
        await ChangeBarrierAndWait();
        _hasChangedMetadata = false;
    }

    public void Disconnect(Route route) => _client.Disconnect(route);

    public void Dispose() => _client.Dispose();

    private async Task ChangeBarrierAndWait()
    {
        const string Config = "retention.ms";
        var value = $"{++_barrierValue}";
        await _client.Send(_superUser, ConfigRequests.Set(ConfigRequests.TopicType, BarrierTopic, Config, value), 1);
        var describe = ConfigRequests.Describe(ConfigRequests.TopicType, BarrierTopic, Config);
        await TestWait.Until(
            async () => (DescribeConfigsResponse?)await _client.Send(_superUser, describe, 1),
            described => described!.Results[0].Configs.Exists(config => config.Value == value)
        );
    }
}
