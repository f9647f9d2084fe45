using Ottla.Conformance.Tests.Clusters;
using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.RecordRequests;
using static Ottla.Conformance.Tests.Scenarios.TransactionRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Transactions, with their records and offsets.</summary>
internal sealed class TransactionScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("transactional");
        var fenced = await NewProducer("fenced");
        var current = await NewProducer("fenced");
        await CompareAllRequests("a stale producer epoch", fenced, topic);
        await CompareAllRequests("a wrong producer ID", current with { Id = 8_000 }, topic);
        await CompareAllRequests("a missing transactional ID", new Producer("missing", 8_001, 0), topic);
        await CompareAllRequests("an empty transactional ID", new Producer("", 8_002, 0), topic);
        await CompareVerification(topic);
        await CompareListing();

        if (await LevelOf("transaction.version") < 2)
            await CompareAndExcludeVersionsOfLevel2();
        await CompareOpenTransaction(await CreateTopic("isolated"));
        await CompareInitialization();
        await CompareAdditions(topic);
        await CompareEnds(topic);
        await CompareOffsetCommits(topic);
    }

    private async Task<Producer> NewProducer(string transactionalId)
    {
        var initialized = await Call<InitProducerIdResponse>(Init(transactionalId));
        Assert.Equal(ErrorCode.None, initialized.ErrorCode);
        return new Producer(transactionalId, initialized.ProducerId, initialized.ProducerEpoch);
    }

    /// <summary>Waits for the markers, and for their effect on the last stable offset.</summary>
    private Task<DescribeTransactionsResponse> WaitForCompletion(Producer producer) =>
        CallUntil<DescribeTransactionsResponse>(Describe(producer.TransactionalId), described =>
            !described.TransactionStates[0].TransactionState.StartsWith("Prepare")
        );

    private async Task CompareVerification(Topic topic)
    {
        var producer = await NewProducer("verified");
        await CompareAt(3, "a partition to verify", AddPartitions(producer, topic));
        var request = AddPartitions(producer, topic, await CreateTopic("not-added"));
        request.Transactions[0].VerifyOnly = true;
        await Compare("only verification", request, since: 4);
    }

    private async Task CompareListing()
    {
        await Compare("all transactions", new ListTransactionsRequest());
        await Compare("states", new ListTransactionsRequest { StateFilters = ["Ongoing", "Unknown"] });
        await Compare("a producer", new ListTransactionsRequest { ProducerIdFilters = [8_000] });
        await Compare("a duration", new ListTransactionsRequest { DurationFilter = 3_600_000 }, since: 1);
        await Compare("a pattern", new ListTransactionsRequest { TransactionalIdPattern = "ver.*" }, since: 2);
        await Compare("an invalid pattern", new ListTransactionsRequest { TransactionalIdPattern = "[" }, since: 2);
    }

    /// <summary>After such a request, Kafka refuses all others for its transactional ID. So each gets a new ID.</summary>
    private async Task CompareAndExcludeVersionsOfLevel2()
    {
        var topic = await CreateTopic("early");
        (ApiKey Api, short FirstVersion, Func<Producer, IRequest> RequestOf)[] requests =
        [
            (ApiKey.Produce, 12, producer => Write(producer, topic)),
            (ApiKey.AddPartitionsToTxn, 4, producer => AddPartitions(producer, topic)),
            (ApiKey.TxnOffsetCommit, 5, producer => CommitOffset(producer, new Member("early"), topic)),
            (ApiKey.EndTxn, 5, producer => End(producer, commits: false)),
        ];
        foreach (var (api, firstVersion, requestOf) in requests)
        {
            await CompareAt(
                firstVersion,
                "a version for transaction.version 2",
                requestOf(await NewProducer($"early-{api}"))
            );
            VersionLimits[api] = (short)(firstVersion - 1);
        }
    }

    private async Task CompareOpenTransaction(Topic topic)
    {
        var producer = await NewProducer("open");
        await Compare("no transaction", Describe(producer.TransactionalId));
        await Call<AddPartitionsToTxnResponse>(AddPartitions(producer, topic));
        await Compare("an open transaction", version => Write(producer, topic, sequence: version - 3));
        var next = Versions(ApiKey.Produce).Count();
        await Compare(
            "a plain batch in an open transaction",
            Produce(topic, BatchOf(producer.Id, producer.Epoch, next))
        );
        await Compare(
            "a transactional batch without its ID",
            Write(producer, topic, next).With(request => request.TransactionalId = null)
        );
        await CompareAs(User.TopicsOnly, "a denied transactional ID", Write(producer, topic, next));
        await CompareReads("an open transaction", producer, topic);

        await Compare("a name given twice", Describe(producer.TransactionalId, producer.TransactionalId));
        await Compare("missing and empty IDs", Describe("missing", ""));
        await CompareAs(User.GroupsOnly, "a denied topic", Describe(producer.TransactionalId));

        await CompareAt(3, "an abort", End(producer, commits: false));
        await WaitForCompletion(producer);
        await CompareReads("an aborted transaction", producer, topic);
        await Compare("a marker", Marker(topic, 9_000, epoch: 1));
        await Compare("a stale producer epoch", Marker(topic, 9_000, epoch: 0));
    }

    private async Task CompareReads(string situation, Producer producer, Topic topic)
    {
        await Compare(situation, Describe(producer.TransactionalId));
        await Compare(situation, DescribeProducers(topic));
        await Compare(situation, Fetch(topic));
        await Compare($"committed records of {situation}", Fetch(topic).With(request => request.IsolationLevel = 1));
        await Compare(
            $"committed records of {situation}",
            ListOffsets(topic).With(request => request.IsolationLevel = 1),
            since: 2
        );
    }

    private async Task CompareInitialization()
    {
        await Compare("an idempotent producer", Init(null));
        await CompareAs(User.TopicsOnly, "an idempotent producer", Init(null));
        await Compare("a new ID", version => Init($"new-{version}"));
        await Compare("a known ID", Init("new-0"));
        await Compare(
            "a timeout above the maximum",
            Init("new-0").With(request => request.TransactionTimeoutMs = int.MaxValue)
        );
        await Compare(
            "a producer ID without an epoch",
            Init("new-0").With(request => request.ProducerId = 1),
            since: 3
        );
        foreach (var version in Versions(ApiKey.InitProducerId, since: 3))
        {
            var producer = await NewProducer($"bumped-{version}");
            await CompareAt(version, "an epoch bump", Bump(producer));
            await CompareAt(version, "a repeated epoch bump", Bump(producer));
        }
    }

    private async Task CompareAdditions(Topic topic)
    {
        var producer = await NewProducer("adding");
        await Compare("a partition that was not added", version =>
            Write(producer, topic, sequence: Math.Max(0, version - 12))
        );
        await Compare("a missing topic", AddPartitions(producer, Missing, topic));
        await Compare("a partition", AddPartitions(producer, topic));
        await Compare("a name given twice", AddPartitions(producer, topic, topic));
        await CompareAs(User.GroupsOnly, "a denied topic", AddPartitions(producer, topic));
        await Compare("a group", AddOffsets(producer, "group"));
        await Compare("an empty group ID", AddOffsets(producer, ""));
    }

    private async Task CompareEnds(Topic topic)
    {
        foreach (var version in Versions(ApiKey.EndTxn))
        {
            var producer = await NewProducer($"ended-{version}");
            await CompareAt(version, "no transaction", End(producer));
            await Call<AddPartitionsToTxnResponse>(AddPartitions(producer, topic));
            await CompareAt(version, "a commit", End(producer));
            await WaitForCompletion(producer);
            await CompareAt(version, "a repeated commit", End(producer));
            await CompareAt(version, "an abort after a commit", End(producer, commits: false));
            await CompareAt(
                version,
                "an abort without a transaction",
                End(await NewProducer($"idle-{version}"), commits: false)
            );
        }
    }

    private async Task CompareOffsetCommits(Topic topic)
    {
        var producer = await NewProducer("committing");
        var client = new Member("transactional");
        await Compare("a group that was not added", CommitOffset(producer, client, topic));
        await Call<AddOffsetsToTxnResponse>(AddOffsets(producer, client.Group));
        await Compare("no member", CommitOffset(producer, client, topic));
        await Compare("a missing topic", CommitOffset(producer, client, Missing));
        await Compare("a missing partition", CommitOffset(producer, client, topic, partition: 9));
        await Compare("a name given twice", CommitOffset(producer, client, topic).Twice(request => request.Topics));
        await Compare("an empty group ID", CommitOffset(producer, new Member(""), topic));
        await Compare("a missing group", CommitOffset(producer, new Member("missing", "unknown", 1), topic), since: 3);
        await CompareAs(User.GroupsOnly, "a denied topic", CommitOffset(producer, client, topic));
        await Compare("a pending offset", GroupRequests.FetchOffsets(client.Group, topic));
        await Compare(
            "a pending offset that must be stable",
            GroupRequests.FetchOffsets(client.Group, topic).With(request => request.RequireStable = true),
            since: 7
        );

        var instance = new Member("transactional-classic", InstanceId: "instance");
        var classic = await Call<JoinGroupResponse>(GroupRequests.Join(instance, topic));
        await CompareMembers(
            "classic",
            instance with
            {
                Id = classic.MemberId,
                Epoch = classic.GenerationId,
            },
            producer,
            topic
        );
        var consumer = await Call<ConsumerGroupHeartbeatResponse>(
            GroupRequests.ConsumerJoin("transactional-consumers", topic)
        );
        await CompareMembers(
            "consumer",
            new Member("transactional-consumers", "member", consumer.MemberEpoch),
            producer,
            topic
        );
        var streams = await Call<StreamsGroupHeartbeatResponse>(
            StreamsGroupScenario.Join("transactional-streams", topic)
        );
        await CompareMembers(
            "streams",
            new Member("transactional-streams", "member", streams.MemberEpoch),
            producer,
            topic
        );
    }

    private async Task CompareMembers(string type, Member member, Producer producer, Topic topic)
    {
        await Compare($"a {type} member", CommitOffset(producer, member, topic), since: 3);
        await Compare(
            $"a wrong epoch of a {type} member",
            CommitOffset(producer, member with { Epoch = 9 }, topic),
            since: 3
        );
        await Compare(
            $"an unknown {type} member",
            CommitOffset(producer, member with { Id = "unknown" }, topic),
            since: 3
        );
        await Compare($"no member of a {type} group", CommitOffset(producer, new Member(member.Group), topic));
    }

    private async Task CompareAllRequests(string situation, Producer producer, Topic topic)
    {
        await Compare($"{situation} in a transaction", Write(producer, topic));
        await Compare(situation, AddPartitions(producer, topic));
        await Compare(situation, AddOffsets(producer, "group"));
        await Compare(situation, CommitOffset(producer, new Member("group"), topic));
        await Compare(situation, End(producer));
        await Compare(situation, Bump(producer), since: 3);
    }
}
