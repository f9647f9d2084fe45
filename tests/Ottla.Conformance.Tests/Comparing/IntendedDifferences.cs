using Ottla.Conformance.Tests.Clusters;

namespace Ottla.Conformance.Tests.Comparing;

internal sealed record IntendedDifference(string What, string Reason, Func<Difference, bool> Matches);

/// <summary>Where Ottla's responses differ from Kafka's on purpose. `docs/reference/apis.md` has the same table.</summary>
internal static class IntendedDifferences
{
    /// <summary>The fields that may differ in a response whose error codes are Kafka's.</summary>
    private static readonly HashSet<(ApiKey, string)> _unusedAfterError =
    [
        (ApiKey.AlterPartitionReassignments, "AllowReplicationFactorChange"),
        (ApiKey.AlterShareGroupOffsets, "TopicId"),
        (ApiKey.CreateDelegationToken, "ExpiryTimestampMs"),
        (ApiKey.CreateDelegationToken, "IssueTimestampMs"),
        (ApiKey.CreateDelegationToken, "MaxTimestampMs"),
        (ApiKey.DescribeTransactions, "ProducerEpoch"),
        (ApiKey.DescribeTransactions, "ProducerId"),
        (ApiKey.DescribeTransactions, "TransactionStartTimeMs"),
        (ApiKey.DescribeUserScramCredentials, "Results"),
        (ApiKey.ExpireDelegationToken, "ExpiryTimestampMs"),
        (ApiKey.Fetch, "AbortedTransactions"),
        (ApiKey.ListPartitionReassignments, "Topics"),
        (ApiKey.Produce, "LogStartOffset"),
        (ApiKey.ReadShareGroupState, "StartOffset"),
        (ApiKey.ReadShareGroupStateSummary, "StartOffset"),
        (ApiKey.RenewDelegationToken, "ExpiryTimestampMs"),
    ];

    public static IReadOnlyList<IntendedDifference> All { get; } =
    [
        new(
            "Error messages and the documentation of configs have other texts.",
            "Ottla's messages say what to do. Clients act on the error code.",
            IsOtherText
        ),
        new(
            "A few fields beside an error code have other filler values, such as -1 for 0.",
            "Clients do not read them after that error.",
            difference =>
                HasSameErrors(difference) && _unusedAfterError.Contains((difference.Exchange.Api, difference.FieldName))
        ),
        new(
            "A request that is both denied and invalid can get the other of the two errors.",
            "Kafka's order differs between APIs, and the request fails either way.",
            IsDeniedAndInvalid
        ),
        new(
            "Where Kafka fails with UNKNOWN_SERVER_ERROR, Ottla serves the request or names the error.",
            "Kafka has hit an unhandled exception.",
            difference => difference.KafkaErrors.Contains(ErrorCode.UnknownServerError)
        ),
        new(
            "An admin request with a timeout of 0, such as CreateTopics, is carried out. Kafka returns REQUEST_TIMED_OUT and does nothing.",
            "With ZooKeeper, 0 meant not to wait, and older clients still send it.",
            difference =>
                difference.IsIn("a timeout of 0") && difference.KafkaErrors.SetEquals([ErrorCode.RequestTimedOut])
        ),
        new(
            "A Produce request that names a partition twice has both batches appended.",
            "Kafka drops the first batch without an error.",
            difference =>
                difference.IsIn(ApiKey.Produce) && difference.IsIn("a name given twice", "a partition given twice")
        ),
        new(
            "A producer's first batch in an empty log gets a retriable error if its sequence is not 0.",
            "The batches before it may still arrive, and would be lost.",
            difference => difference.IsIn("a first sequence above 0 in an empty log")
        ),
        new(
            "AlterConfigs on the default broker keeps an omitted `min.insync.replicas`. Kafka refuses the request.",
            "Older tools do not know that the controller has set this config.",
            difference => difference.IsIn(ApiKey.AlterConfigs) && difference.IsIn("all brokers")
        ),
        new(
            "At `group.version` 0, a consumer group that exists is still served.",
            "Earlier releases of Ottla allowed such groups, and their applications keep working.",
            difference => difference.IsIn("an existing group at level 0")
        ),
        new(
            "Below `transaction.version` 2, the request versions for that level are served.",
            "Kafka refuses them, and then all requests for that transactional ID.",
            difference => difference.IsIn("a version for transaction.version 2")
        ),
        new("UpdateFeatures 0 can downgrade.", "Kafka ignores that version's `AllowDowngrade`.", difference =>
            difference.IsIn("a downgrade") && difference.Exchange.Version == 0
        ),
        new(
            "A broker names itself as the controller. Kafka names a random broker.",
            "Every broker forwards requests, and this one is known to be reachable.",
            difference => difference.FieldName == "ControllerId" && difference.IsIn("two brokers")
        ),
        new(
            "A broker that returns NOT_LEADER_OR_FOLLOWER never names itself as the leader.",
            "The client would retry there without a pause.",
            difference => difference.IsIn("a broker that is no replica") && difference.Field.Contains("CurrentLeader")
        ),
        new(
            "A controller validates configs as a broker does, and accepts them for any broker. It also checks the node in ApiVersions 5.",
            "Kafka leaves these checks to brokers, so its controllers can store an invalid config.",
            IsCheckOfController
        ),
        new(
            "A controller serves Fetch below version 13, and its Fetch errors have other details.",
            "Kafka's nodes send version 13 or later, and read only the error and the leader.",
            IsDetailOfQuorumFetch
        ),
        new(
            "Clients are asked for cumulative metrics instead of deltas.",
            "They stay correct if a push is lost.",
            difference => difference.FieldName == "DeltaTemporality"
        ),
        new(
            "Between brokers, WriteTxnMarkers has more exact errors, and AddPartitionsToTxn 4 has no TRANSACTION_ABORTABLE.",
            "A coordinator retries all these errors, and brokers before Kafka 3.8 do not know the last one.",
            IsOtherErrorBetweenBrokers
        ),
        new("Envelope responses have a tagged field of Ottla's.", "Kafka's nodes ignore it.", difference =>
            difference.IsIn(ApiKey.Envelope) && difference.FieldName == "UnknownTags"
        ),
    ];

    public static bool Contains(Difference difference) => All.Any(intended => intended.Matches(difference));

    private static bool HasSameErrors(Difference difference) =>
        difference.KafkaErrors.Count > 0 && difference.KafkaErrors.SetEquals(difference.OttlaErrors);

    private static bool IsDeniedAndInvalid(Difference difference)
    {
        if (
            difference.KafkaErrors.Count == 0
            || !difference.OttlaErrors.Concat(difference.KafkaErrors).Any(error => error.IsDenial())
        )
            return false;

        var repeatsAName = difference.Exchange.Situation.EndsWith("given twice");
        return difference.OttlaErrors.Count > 0
            && (repeatsAName || difference.KafkaErrors.Concat(difference.OttlaErrors).Any(IsInvalid));

        static bool IsInvalid(ErrorCode error) =>
            error is ErrorCode.InvalidRequest or ErrorCode.InvalidTopicException or ErrorCode.UnsupportedVersion;
    }

    private static bool IsOtherText(Difference difference)
    {
        if (!difference.FieldName.EndsWith("ErrorMessage"))
            return difference.FieldName == "Documentation";

        return difference.KafkaErrors.Count > 0 || difference.Ottla is "null" or "\"\"";
    }

    private static bool IsCheckOfController(Difference difference)
    {
        if (difference.Exchange.Route.Listener != Listener.Controller)
            return false;

        return difference.Exchange.Api switch
        {
            ApiKey.AlterConfigs or ApiKey.IncrementalAlterConfigs => difference.IsIn(
                "no value",
                "a read-only config",
                "a config given twice",
                "a name given twice",
                "another broker",
                "a cordon"
            ),
            ApiKey.DescribeConfigs => difference.IsIn("after a change of no value"),
            ApiKey.ApiVersions => difference.IsIn("another node", "another cluster"),
            _ => false,
        };
    }

    private static bool IsDetailOfQuorumFetch(Difference difference)
    {
        if (difference.Exchange is not { Api: ApiKey.Fetch, Route.Listener: Listener.Controller })
            return false;

        var isDetail = difference.FieldName is "LogStartOffset" or "NodeEndpoints";
        return isDetail || difference.Exchange.Version < 13 || difference.IsIn("another topic at the quorum");
    }

    private static bool IsOtherErrorBetweenBrokers(Difference difference) =>
        (difference.Exchange.Api, difference.Kafka, difference.Ottla) switch
        {
            (
                ApiKey.WriteTxnMarkers,
                nameof(ErrorCode.UnknownTopicOrPartition),
                nameof(ErrorCode.NotLeaderOrFollower)
                    or nameof(ErrorCode.KafkaStorageError)
            ) => true,
            (ApiKey.AddPartitionsToTxn, nameof(ErrorCode.TransactionAbortable), nameof(ErrorCode.InvalidTxnState)) =>
                difference.Exchange.Version == 4,
            _ => false,
        };
}
