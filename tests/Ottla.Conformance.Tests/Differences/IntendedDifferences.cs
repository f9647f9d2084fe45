using Ottla.Conformance.Tests.Clusters;
using static Ottla.Conformance.Tests.Clusters.User;
using static Ottla.Conformance.Tests.Differences.OttlaResult;
using static Ottla.Protocol.Primitives.ErrorCode;

namespace Ottla.Conformance.Tests.Differences;

internal sealed record IntendedDifference(string What, string Reason, params OttlaResult[] Results);

/// <summary>Where Ottla's responses differ on purpose. `docs/reference/apis.md` has the same table.</summary>
internal static class IntendedDifferences
{
    private const string NameTwice = "a name given twice";

    public static IReadOnlyList<IntendedDifference> All { get; } =
    [
        new(
            "Error messages and the documentation of configs have other texts, or none.",
            "Ottla's messages say what to do. Clients act on the error code.",
            Texts()
        ),
        new(
            "A few fields beside an error code have other filler values, such as -1 for 0.",
            "Clients do not read them after that error.",
            Fillers()
        ),
        new(
            "A denied request that is also invalid or disabled can get the other error, and two entries for a repeated name.",
            "Kafka's order differs between APIs. The request fails either way.",
            [.. DeniedAndInvalid(), .. DeniedAndDisabled()]
        ),
        new(
            "Where Kafka fails with UNKNOWN_SERVER_ERROR, Ottla serves the request or names the error.",
            "Kafka has hit an unhandled exception.",
            [.. ServerErrors().Select(result => result.WhereKafkaReturns(UnknownServerError))]
        ),
        new(
            "An admin request with a timeout of 0 is carried out. Kafka returns REQUEST_TIMED_OUT and does nothing.",
            "With ZooKeeper, 0 meant not to wait, and older clients still send it.",
            [.. TimeoutsOfZero().Select(result => result.WhereKafkaReturns(RequestTimedOut))]
        ),
        new(
            "A Produce request that names a partition twice has both batches appended.",
            "Kafka drops the first batch without an error.",
            AppendsBoth(NameTwice).Repeats("Responses"),
            AppendsBoth("a partition given twice").Repeats("PartitionResponses")
        ),
        new(
            "A producer's first batch in an empty log gets NOT_ENOUGH_REPLICAS if its sequence is not 0.",
            "Earlier batches may still arrive, and would be lost.",
            For(ApiKey.Produce, "a first sequence above 0 in an empty log")
                .From(Anonymous)
                .Returns(NotEnoughReplicas)
                .With("BaseOffset", "-1")
        ),
        new(
            "AlterConfigs on the default broker keeps an omitted `min.insync.replicas`. Kafka refuses the request.",
            "Older tools do not know that the controller has set this config.",
            For(ApiKey.AlterConfigs, "all brokers").From(Anonymous).Returns(None)
        ),
        new(
            "At `group.version` 0, a consumer group that exists is still served.",
            "Earlier releases of Ottla allowed such groups.",
            GroupsAtLevelZero()
        ),
        new(
            "Below `transaction.version` 2, the request versions for that level are served.",
            "Kafka refuses them, and then all requests for that transactional ID.",
            [.. NewerTransactionRequests().Select(result => result.WhereKafkaReturns(UnsupportedVersion))]
        ),
        new(
            "UpdateFeatures 0 can downgrade.",
            "Kafka ignores that version's `AllowDowngrade`.",
            For(ApiKey.UpdateFeatures, "a downgrade")
                .From(Anonymous)
                .InVersions(0, 0)
                .Returns(None)
                .Adds("Results", ("Feature", "\"group.version\""))
        ),
        new(
            "A broker names itself as the controller. Kafka names a random broker.",
            "Every broker forwards requests, and this one is known to be reachable.",
            // Kafka may pick broker 1 for each of the few versions of one API, so one statement covers both APIs.
            Anywhere.Where(pair => pair.Exchange.Situation == "two brokers").With("ControllerId", "1")
        ),
        new(
            "A broker that returns NOT_LEADER_OR_FOLLOWER never names itself as the leader.",
            "The client would retry there without a pause.",
            For(ApiKey.Fetch, "a broker that is no replica").With("LeaderId", "-1").With("LeaderEpoch", "-1")
        ),
        new(
            "A controller validates configs as a broker does, and accepts them for any broker. It also checks the node in ApiVersions 5.",
            "Kafka leaves these checks to brokers, so its controllers can store an invalid config.",
            [.. ChecksOfController().Select(result => result.At(Listener.Controller))]
        ),
        new(
            "A controller serves Fetch below version 13, and its Fetch errors have other details.",
            "Kafka's nodes send version 13 or later, and read only the error and the leader.",
            [.. QuorumFetches().Select(result => result.At(Listener.Controller))]
        ),
        new(
            "Clients are asked for cumulative metrics instead of deltas.",
            "They stay correct if a push is lost.",
            For(ApiKey.GetTelemetrySubscriptions, "a new client").With("DeltaTemporality", "False")
        ),
        new(
            "Between brokers, WriteTxnMarkers has more exact errors, and AddPartitionsToTxn 4 has no TRANSACTION_ABORTABLE.",
            "A coordinator retries all these errors, and brokers before Kafka 3.8 do not know the last one.",
            For(ApiKey.WriteTxnMarkers, "a broker without a replica", "a partition without a leader")
                .From(Anonymous)
                .Returns(NotLeaderOrFollower),
            For(ApiKey.WriteTxnMarkers, "a failed disk").From(Anonymous).Returns(KafkaStorageError),
            For(ApiKey.AddPartitionsToTxn, "only verification")
                .InVersions(4, 4)
                .WhereKafkaReturns(TransactionAbortable)
                .Returns(InvalidTxnState)
        ),
        new(
            "Envelope responses have a tagged field of Ottla's.",
            "Kafka's nodes ignore it.",
            For(ApiKey.Envelope, "a forwarded request", "a forwarded request of a denied user")
                .With("UnknownTags", "[tag 10001]")
        ),
    ];

    public static IReadOnlyList<OttlaResult> Results { get; } = [.. All.SelectMany(difference => difference.Results)];

    private static OttlaResult[] Texts() =>
        [
            Anywhere.State(
                "a response with an error has its own message, and any other response has none",
                difference =>
                    difference.FieldName.EndsWith("ErrorMessage")
                    && (difference.Pair.OttlaErrors.Count > 0 || IsEmpty(difference))
            ),
            For(ApiKey.DescribeConfigs, "documentation").With("Documentation", "a text", text => !IsEmpty(text)),
            For(ApiKey.DescribeConfigs, "the root logger").With("Documentation", "null"),
        ];

    private static bool IsEmpty(Difference text) => text.Ottla is "null" or "\"\"";

    private static OttlaResult[] Fillers()
    {
        return
        [
            AfterError(ApiKey.AlterPartitionReassignments).With("AllowReplicationFactorChange", "False"),
            AfterError(ApiKey.AlterShareGroupOffsets).With("TopicId", "no ID"),
            AfterError(ApiKey.CreateDelegationToken)
                .With("ExpiryTimestampMs", "-1")
                .With("IssueTimestampMs", "-1")
                .With("MaxTimestampMs", "-1"),
            AfterError(ApiKey.DescribeTransactions)
                .With("ProducerEpoch", "-1")
                .With("ProducerId", "-1")
                .With("TransactionStartTimeMs", "-1"),
            AfterError(ApiKey.DescribeUserScramCredentials).From(Nobody).Omits("Results"),
            AfterError(ApiKey.ExpireDelegationToken).With("ExpiryTimestampMs", "-1"),
            AfterError(ApiKey.Fetch).With("AbortedTransactions", "a list"),
            AfterError(ApiKey.ListPartitionReassignments).From(Nobody).Omits("Topics"),
            AfterError(ApiKey.Produce).With("LogStartOffset", "-1"),
            AfterError(ApiKey.ReadShareGroupState).With("StartOffset", "-1"),
            AfterError(ApiKey.ReadShareGroupStateSummary).With("StartOffset", "-1"),
            AfterError(ApiKey.RenewDelegationToken).With("ExpiryTimestampMs", "-1"),
        ];

        static OttlaResult AfterError(ApiKey api) =>
            For(api).Where(pair => pair.KafkaErrors.Count > 0 && pair.HasSameErrors);
    }

    private static OttlaResult[] DeniedAndInvalid()
    {
        return
        [
            TopicIsDenied(ApiKey.AlterConfigs, "a config given twice", "no value", NameTwice).Repeats("Responses"),
            TopicIsDenied(ApiKey.IncrementalAlterConfigs, "a config given twice", "no value", NameTwice)
                .Repeats("Responses"),
            TopicIsDenied(ApiKey.CreatePartitions, NameTwice).Repeats("Results"),
            TopicIsDenied(ApiKey.CreateTopics, NameTwice, "the metadata log's topic").Repeats("Topics"),
            TopicIsDenied(ApiKey.DeleteTopics, NameTwice).Repeats("Responses"),
            // A user who may describe the topic gets two elements with its name, instead of one with only its ID.
            TopicIsDenied(ApiKey.DeleteTopics, "a topic ID given twice").Adds("Responses").Omits("Responses"),
            TopicIsDenied(ApiKey.DeleteTopics, "neither an ID nor a name").With("Name", "\"\""),
            TopicIsDenied(ApiKey.DescribeProducers, "an invalid name"),
            Denied(ApiKey.DeleteGroups, NameTwice, "an empty group given twice").Repeats("Results"),
            Denied(ApiKey.DeleteRecords, NameTwice).Repeats("Topics"),
            Denied(ApiKey.Produce, NameTwice).Repeats("Responses"),
            Denied(ApiKey.Produce, "a partition given twice").Repeats("PartitionResponses"),
            Denied(ApiKey.FindCoordinator, "a share partition", "an invalid share key", "an unknown key type")
                .WhereKafkaReturns(InvalidRequest)
                .Returns(ClusterAuthorizationFailed),
            For(ApiKey.Metadata, "an invalid name", "an invalid name that may be created")
                .From(Viewer)
                .Returns(InvalidTopicException)
                .With("TopicAuthorizedOperations", "256"),
        ];

        static OttlaResult Denied(ApiKey api, params string[] situations) => For(api, situations).From(Nobody, Viewer);

        static OttlaResult TopicIsDenied(ApiKey api, params string[] situations) =>
            Denied(api, situations).Returns(TopicAuthorizationFailed);
    }

    /// <summary>Kafka checks the feature levels first, and Ottla checks the rights first.</summary>
    private static IEnumerable<OttlaResult> DeniedAndDisabled()
    {
        ApiKey[] heartbeats = [ApiKey.ConsumerGroupHeartbeat, ApiKey.ShareGroupHeartbeat, ApiKey.StreamsGroupHeartbeat];
        ApiKey[] offsetChanges = [ApiKey.AlterShareGroupOffsets, ApiKey.DeleteShareGroupOffsets];
        ApiKey[] otherChanges =
        [
            ApiKey.ShareAcknowledge,
            ApiKey.ShareFetch,
            ApiKey.StreamsGroupTopologyDescriptionUpdate,
        ];
        ApiKey[] descriptions =
        [
            ApiKey.ConsumerGroupDescribe,
            ApiKey.DescribeShareGroupOffsets,
            ApiKey.ShareGroupDescribe,
            ApiKey.StreamsGroupDescribe,
        ];
        foreach (var api in heartbeats.Concat(offsetChanges).Concat(otherChanges))
            yield return Disabled(api).From(Nobody, Viewer).Returns(GroupAuthorizationFailed);
        foreach (var api in descriptions)
            yield return Disabled(api).From(Nobody).Returns(GroupAuthorizationFailed);
        foreach (var api in heartbeats)
            yield return Disabled(api).From(GroupsOnly).Returns(TopicAuthorizationFailed);
        foreach (var api in offsetChanges)
            yield return Disabled(api).From(GroupsOnly).Returns(TopicAuthorizationFailed).Adds("Responses");
        yield return Disabled(ApiKey.DescribeCluster).From(Nobody, Viewer).Returns(ClusterAuthorizationFailed);

        static OttlaResult Disabled(ApiKey api) => For(api).WhereKafkaReturns(UnsupportedVersion);
    }

    private static OttlaResult[] ServerErrors()
    {
        return
        [
            For(ApiKey.DescribeDelegationToken, "a token")
                .From(Admin)
                .Returns(None)
                .Adds("Tokens", ("PrincipalType", "\"User\""), ("Hmac", "64 bytes")),
            For(ApiKey.DescribeDelegationToken, "a token").From(Nobody).Returns(None),
            For(ApiKey.DescribeDelegationToken, "no owner").Returns(None),
            For(ApiKey.DescribeDelegationToken, "no login").Returns(DelegationTokenRequestNotAllowed),
            Credentials("an empty list").Returns(None).Adds("Results"),
            Credentials(NameTwice).Returns(DuplicateResource).Adds("Results").Omits("Results"),
            Credentials("a user and a missing one").Returns(ResourceNotFound).Adds("Results").Omits("Results"),
            For(ApiKey.DescribeUserScramCredentials, "an empty list", NameTwice, "a user and a missing one")
                .From(Nobody)
                .Returns(ClusterAuthorizationFailed)
                .Omits("Results"),
            Snapshot("a future epoch", UnknownLeaderEpoch),
            Snapshot("a stale epoch", FencedLeaderEpoch),
            Snapshot("a missing snapshot", SnapshotNotFound),
            For(ApiKey.FetchSnapshot, "another topic").Returns(InvalidRequest),
            MissingQueue(ApiKey.ShareAcknowledge),
            MissingQueue(ApiKey.ShareFetch),
        ];

        static OttlaResult Credentials(string situation) =>
            For(ApiKey.DescribeUserScramCredentials, situation).From(Anonymous, Viewer);

        static OttlaResult Snapshot(string situation, ErrorCode error) =>
            For(ApiKey.FetchSnapshot, situation)
                .Returns(error)
                .Adds("Topics", ("LeaderId", "1"))
                .Adds("NodeEndpoints", ("Port", "CONTROLLER_PORT"));

        static OttlaResult MissingQueue(ApiKey api) =>
            For(api, "a missing topic")
                .Returns(UnknownTopicId)
                .Adds("Responses", ("TopicId", "ID of missing"))
                .With("AcquisitionLockTimeoutMs", "30000");
    }

    /// <summary>The oldest version deletes or creates the topic, and the errors of the later ones prove that.</summary>
    private static OttlaResult[] TimeoutsOfZero()
    {
        return
        [
            Hurried(ApiKey.AlterPartitionReassignments).Returns(None),
            Hurried(ApiKey.CreatePartitions).Returns(None),
            Hurried(ApiKey.ElectLeaders).Returns(ElectionNotNeeded),
            Hurried(ApiKey.CreateTopics).InVersions(2, 2).Returns(None),
            Hurried(ApiKey.CreateTopics).InVersions(3).Returns(TopicAlreadyExists),
            Hurried(ApiKey.DeleteTopics).From(Anonymous).InVersions(1, 1).Returns(None),
            Hurried(ApiKey.DeleteTopics).From(Anonymous, Viewer).InVersions(2).Returns(UnknownTopicOrPartition),
            Hurried(ApiKey.DeleteTopics).From(Viewer).InVersions(1, 1).Returns(TopicAuthorizationFailed),
            Hurried(ApiKey.DeleteTopics).From(Nobody).Returns(TopicAuthorizationFailed),
        ];

        static OttlaResult Hurried(ApiKey api) => For(api, "a timeout of 0");
    }

    private static OttlaResult AppendsBoth(string situation) =>
        For(ApiKey.Produce, situation)
            .From(Anonymous)
            .With("BaseOffset", "twice Kafka's", offset => offset.Ottla == $"{2 * long.Parse(offset.Kafka!)}");

    private static OttlaResult[] GroupsAtLevelZero()
    {
        const string Situation = "an existing group at level 0";
        var describe = For(ApiKey.ConsumerGroupDescribe, Situation);
        return
        [
            describe
                .From(Anonymous, Viewer)
                .Returns(None)
                .With("GroupState", "\"Stable\"")
                .With("GroupEpoch", "2")
                .With("AssignmentEpoch", "2")
                .With("AssignorName", "\"uniform\"")
                .Adds("Members", ("MemberId", "\"member\""), ("MemberEpoch", "2")),
            describe.From(Anonymous).With("AuthorizedOperations", "3400"),
            describe.From(Viewer).With("AuthorizedOperations", "256"),
            For(ApiKey.ConsumerGroupHeartbeat, Situation)
                .From(Anonymous)
                .Returns(None)
                .With("MemberId", "\"member\"")
                .With("MemberEpoch", "2")
                .With("HeartbeatIntervalMs", "5000")
                .Adds("Assignment"),
        ];
    }

    private static OttlaResult[] NewerTransactionRequests()
    {
        return
        [
            Served(ApiKey.AddPartitionsToTxn).Adds("ResultsByTransaction"),
            Served(ApiKey.EndTxn).With("ProducerId", "a number").With("ProducerEpoch", "1"),
            Served(ApiKey.Produce).With("BaseOffset", "0").With("LogStartOffset", "0"),
            Served(ApiKey.TxnOffsetCommit),
        ];

        static OttlaResult Served(ApiKey api) =>
            For(api, "a version for transaction.version 2").From(Anonymous).Returns(None);
    }

    private static IEnumerable<OttlaResult> ChecksOfController()
    {
        foreach (var api in new[] { ApiKey.AlterConfigs, ApiKey.IncrementalAlterConfigs })
        {
            yield return For(api, "no value", "a config given twice").From(Anonymous).Returns(InvalidRequest);
            yield return For(api, NameTwice).From(Anonymous).Repeats("Responses");
            yield return For(api, "another broker").From(Anonymous).Returns(None);
        }

        yield return For(ApiKey.IncrementalAlterConfigs, "a read-only config").From(Anonymous).Returns(InvalidRequest);
        yield return For(ApiKey.ApiVersions, "another node", "another cluster")
            .InVersions(5)
            .Returns(RebootstrapRequired)
            .Omits("ApiKeys")
            .Omits("SupportedFeatures")
            .Omits("FinalizedFeatures")
            .With("FinalizedFeaturesEpoch", "-1");
    }

    private static OttlaResult[] QuorumFetches()
    {
        const string FutureEpoch = "a future epoch of the quorum";
        const string StaleEpoch = "a stale epoch at the quorum";
        const string OtherCluster = "another cluster at the quorum";
        const string OtherTopic = "another topic at the quorum";
        return
        [
            ServedByName(UnknownLeaderEpoch, FutureEpoch),
            // Below version 12, the request has no cluster ID.
            ServedByName(FencedLeaderEpoch, StaleEpoch, OtherCluster),
            For(ApiKey.Fetch, OtherTopic).From(Anonymous).InVersions(7).Returns(UnknownTopicOrPartition),
            For(ApiKey.Fetch, FutureEpoch, StaleEpoch)
                .InVersions(13)
                .With("LogStartOffset", "-1")
                .Adds("NodeEndpoints", ("Port", "CONTROLLER_PORT")),
            For(ApiKey.Fetch, FutureEpoch, StaleEpoch, OtherCluster, OtherTopic)
                .From(Nobody, Viewer)
                .InVersions(0, 12)
                .Omits("Responses"),
        ];

        static OttlaResult ServedByName(ErrorCode error, params string[] situations) =>
            For(ApiKey.Fetch, situations)
                .InVersions(0, 12)
                .WhereKafkaReturns(InvalidRequest)
                .Returns(error)
                .Adds("Responses", ("Topic", "\"__cluster_metadata\""));
    }
}
