using Ottla.Conformance.Tests.Clusters;
using Ottla.Metadata.Features;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>What brokers send to the controller. The script plays a broker that never gets unfenced.</summary>
internal sealed class RegistrationScenario : Scenario
{
    private const int BrokerId = 7;

    private static readonly Uuid _directory = new(9, 9);

    public override async Task Run()
    {
        await Compare("another cluster", Register().With(request => request.ClusterId = "another"));
        await Compare("the ID of a running broker", Register().With(request => request.BrokerId = 1));
        await Compare(
            "an old metadata.version",
            Register()
                .With(request =>
                    request.Features.Find(feature => feature.Name == "metadata.version")!.MaxSupportedVersion = 7
                )
        );
        await Compare("a ZooKeeper broker", Register().With(request => request.IsMigratingZkBroker = true), since: 1);
        await Compare("a directory given twice", Register().Twice(request => request.LogDirs), since: 2);
        await Compare("a new broker", Register());
        var epoch = (await Call<BrokerRegistrationResponse>(Register())).BrokerEpoch;
        await Compare("a fenced broker", new DescribeClusterRequest { IncludeFencedBrokers = true }, since: 2);

        var topic = await CreateTopic("registered");
        await CompareRequestsOf("a registered broker", epoch, topic);
        await CompareRequestsOf("a stale broker epoch", epoch - 1, topic);
        await Compare("a missing topic", AlterPartition(epoch, Missing));
        await Compare("a missing topic", AssignDirectory(epoch, Missing));
        await Compare("a registered broker", new UnregisterBrokerRequest { BrokerId = BrokerId });
        await CompareRequestsOf("an unknown broker", epoch, topic);

        await Compare("a new controller", RegisterController());
        await Compare("a registered controller", new UnregisterControllerRequest { ControllerId = 8 });
        await CompareEnvelopes();
    }

    private async Task CompareRequestsOf(string situation, long epoch, Topic topic)
    {
        await Compare(
            situation,
            new BrokerHeartbeatRequest
            {
                BrokerId = BrokerId,
                BrokerEpoch = epoch,
                WantFence = true,
            }
        );
        await Compare(situation, new AllocateProducerIdsRequest { BrokerId = BrokerId, BrokerEpoch = epoch });
        await Compare(situation, AlterPartition(epoch, topic));
        await Compare(situation, AssignDirectory(epoch, topic));
    }

    private async Task CompareEnvelopes()
    {
        // The forwarded response has no error message, whose text would differ.
        var deletion = TopicRequests.Delete(Missing.Name);
        await Compare("a forwarded request", Envelope(deletion, 4, "ANONYMOUS"));
        await Compare("a forwarded request of a denied user", Envelope(deletion, 4, nameof(User.Nobody)));
        await Compare("a request that is never forwarded", Envelope(new ListGroupsRequest(), 0, "ANONYMOUS"));
        await Compare(
            "an invalid principal",
            Envelope(deletion, 4, "ANONYMOUS").With(request => request.RequestPrincipal = new byte[1])
        );
    }

    private static EnvelopeRequest Envelope(IRequest request, short version, string user)
    {
        using var principal = new MessageWriter();
        principal.WriteInt16(0);
        new DefaultPrincipalData { Type = "User", Name = user }.Write(principal, 0);
        return new()
        {
            RequestData = AnyVersionClient.Encode(request, version).AsMemory(sizeof(int)),
            RequestPrincipal = principal.WrittenSpan.ToArray(),
            ClientHostAddress = new byte[] { 127, 0, 0, 1 },
        };
    }

    private static BrokerRegistrationRequest Register() =>
        new()
        {
            BrokerId = BrokerId,
            ClusterId = NodeProcess.ClusterId,
            IncarnationId = _directory,
            Listeners =
            [
                new()
                {
                    Name = "PLAINTEXT",
                    Host = "127.0.0.1",
                    Port = 1,
                },
            ],
            Features =
            [
                .. FeatureCatalog.Supported.Select(feature => new BrokerRegistrationRequest.Feature
                {
                    Name = feature.Name,
                    MinSupportedVersion = feature.Levels.Min,
                    MaxSupportedVersion = feature.Levels.Max,
                }),
            ],
            Rack = null,
            LogDirs = [_directory],
        };

    private static ControllerRegistrationRequest RegisterController() =>
        new()
        {
            ControllerId = 8,
            IncarnationId = _directory,
            Listeners =
            [
                new()
                {
                    Name = "CONTROLLER",
                    Host = "127.0.0.1",
                    Port = 1,
                },
            ],
            Features =
            [
                .. FeatureCatalog.Supported.Select(feature => new ControllerRegistrationRequest.Feature
                {
                    Name = feature.Name,
                    MinSupportedVersion = feature.Levels.Min,
                    MaxSupportedVersion = feature.Levels.Max,
                }),
            ],
        };

    private static AlterPartitionRequest AlterPartition(long epoch, Topic topic) =>
        new()
        {
            BrokerId = BrokerId,
            BrokerEpoch = epoch,
            Topics =
            [
                new()
                {
                    TopicId = topic.Id,
                    Partitions = [new() { NewIsr = [BrokerId], NewIsrWithEpochs = [new() { BrokerId = BrokerId }] }],
                },
            ],
        };

    private static AssignReplicasToDirsRequest AssignDirectory(long epoch, Topic topic) =>
        new()
        {
            BrokerId = BrokerId,
            BrokerEpoch = epoch,
            Directories = [new() { Id = _directory, Topics = [new() { TopicId = topic.Id, Partitions = [new()] }] }],
        };
}
