using Ottla.Client;
using Ottla.Client.Connections;
using Ottla.Diagnosis.Findings;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Incidents;

/// <summary>Each test causes an incident, follows the remedy, and sees the finding go.</summary>
public sealed class ClientIncidentTests
{
    [Fact, Long]
    public async Task Refused_records_are_explained_with_their_limit()
    {
        await using var incident = await Incident.Start();
        await incident.Create("orders", 1, "max.message.bytes=1000", "cleanup.policy=compact");
        var shop = incident.Connect("shop");

        incident.Step = () => shop.Produce("orders", bytes: 2_000);
        await incident.Follow(
            await incident.Finds("client-error", "MESSAGE_TOO_LARGE", "shop at", "1000 (max.message.bytes)"),
            "BYTES",
            "3000"
        );
        await incident.Recovers();

        incident.Step = () => shop.Produce("orders", ageMs: -86_400_000);
        await incident.Follow(await incident.Finds("client-error", "INVALID_TIMESTAMP"));
        await incident.Recovers();

        incident.Step = () => shop.Produce("invoices");
        await incident.Follow(await incident.Finds("client-error", "topic invoices", "does not exist"));
        await incident.Recovers();

        incident.Step = () => shop.Produce("orders", key: null);
        await incident.Finds("client-error", "every record needs a key");
        incident.Step = () => shop.Produce("orders", partition: 7);
        await incident.Finds("client-error", "has partitions 0 to 0");
        incident.Step = () => shop.Join(sessionMs: int.MaxValue);
        await incident.Finds("client-error", "group billing", "group.max.session.timeout.ms=1800000");
        incident.Step = () => shop.Produce("orders");
        await incident.Recovers();
    }

    [Fact, Long]
    public async Task A_denial_names_the_right_and_is_shown_only_to_users_who_may_describe_the_topic()
    {
        await using var incident = await Incident.Start(hasAcls: true);
        await incident.Create("salaries");
        await incident.Run("acls", "--add --allow-principal User:bob --operation Describe --cluster");
        var shop = incident.Connect("shop", "alice");
        incident.Step = () => shop.Produce("salaries");
        var finding = await incident.Finds("client-denied", "Write on topic salaries", "shop (User:alice at");

        var ofBob = await incident.DiagnosisAs("bob").Examine(elapsedMs: 0, CancellationToken.None);
        Assert.DoesNotContain(ofBob.Snapshot.Brokers[1].Activity!.Incidents, seen => seen.Cause.Resource == "salaries");
        var ofAlice = await incident.DiagnosisAs("alice").Examine(elapsedMs: 0, CancellationToken.None);
        Assert.Contains(ofAlice.Findings, found =>
            Incident.TextOf(found).Contains("the errors of other users' clients")
        );

        await incident.Follow(finding);
        await incident.Recovers();
    }

    [Fact, Long]
    public async Task A_wrong_password_is_reported_only_if_it_is_repeated()
    {
        await using var incident = await Incident.Start(hasAcls: true);
        await LogIn();
        await incident.StaysHealthy(steps: 3);
        incident.Step = LogIn;
        var finding = await incident.Finds("client-login", "shop (User:alice at");
        Assert.DoesNotContain("last-year", Incident.TextOf(finding));
        incident.Step = () => incident.Connect("shop", "alice").Send(Apis.Metadata, new MetadataRequest());
        await incident.Recovers();

        Task LogIn() =>
            Assert.ThrowsAsync<BrokerException>(() =>
                incident.Connect("shop", "alice", "last-year").Send(Apis.Metadata, new MetadataRequest())
            );
    }

    [Fact, Long]
    public async Task Throttling_names_the_quota()
    {
        await using var incident = await Incident.Start();
        await incident.Create("orders");
        await incident.Run("configs", "--alter --client shop --add-config producer_byte_rate=1000");
        incident.Step = () => incident.Connect("shop").Produce("orders", bytes: 20_000);
        await incident.Finds("client-throttled", "producer_byte_rate=1000 applies to client ID shop");
        await incident.Run("configs", "--alter --client shop --delete-config producer_byte_rate");
        await incident.Recovers();
    }

    [Theory, Long]
    [InlineData(true, "client-new-producers")]
    [InlineData(false, "client-new-connections")]
    public async Task A_client_for_each_message_is_one_finding_despite_its_changing_ids(bool isIdempotent, string rule)
    {
        await using var incident = await Incident.Start();
        await incident.Create("orders");
        var number = 0;
        incident.Step = () => Task.WhenAll(Enumerable.Range(0, 6).Select(_ => SendOne()));
        await incident.Finds(rule, "producer-");
        Assert.Single(await incident.StepOnce());
        var reused = incident.Connect("producer-0");
        incident.Step = () => reused.Produce("orders");
        await incident.Recovers();

        async Task SendOne()
        {
            using var client = incident.Connect($"producer-{++number}");
            if (isIdempotent)
                await client.Send(Apis.InitProducerId, new InitProducerIdRequest { TransactionalId = null });
            await client.Produce("orders");
        }
    }

    [Fact]
    public async Task Only_a_new_transactional_ID_counts_as_a_new_producer()
    {
        await using var incident = await Incident.Start();
        var job = incident.Connect("job");
        incident.Step = () => InitTransactions(job, first: 0);
        await incident.StaysHealthy(steps: 15);
        var next = 0;
        incident.Step = () => InitTransactions(job, first: next += 8);
        await incident.Finds("client-new-producers", "POOLING");
    }

    [Fact]
    public async Task The_remedy_at_the_limit_on_transactional_IDs_works()
    {
        await using var incident = await Incident.Start(configs: "ottla.limits.transactional.ids.max=8");
        var job = incident.Connect("job");
        await InitTransactions(job, first: 0);
        await incident.Follow(await incident.Finds("broker-limit", "POOLING"), "NUMBER", "100");
        await incident.Recovers();
        await InitTransactions(job, first: 8);
    }

    [Fact]
    public async Task A_missing_transaction_coordinator_is_not_reported_as_missing_replicas_or_as_a_loss()
    {
        await using var incident = await Incident.Start();
        await incident.Create("orders");
        var job = incident.Connect("job");
        var options = new BatchOptions
        {
            ProducerId = new(7),
            ProducerEpoch = 0,
            BaseSequence = 0,
            IsTransactional = true,
        };
        var batch = TestRecord.BuildBatch(options, [new TestRecord(incident.NowMs, "key", "value")]);
        var request = new ProduceRequest
        {
            TransactionalId = "job",
            Acks = -1,
            TopicData = [new() { Name = "orders", PartitionData = [new() { Records = new(batch) }] }],
        };
        incident.Step = () => job.Send(Apis.ProduceTransactionV1, request);

        var finding = await incident.Finds("client-error", "NOT_ENOUGH_REPLICAS", "transaction coordinator");

        Assert.DoesNotContain("min.insync.replicas", Incident.TextOf(finding));
        Assert.Equal(Harm.Stall, finding.Harm);
    }

    [Fact]
    public async Task A_user_without_rights_on_the_cluster_sees_only_its_own_errors()
    {
        await using var incident = await Incident.Start(hasAcls: true);
        await incident.Create("orders", 1, "max.message.bytes=1000");
        await incident.Kafka.AllowAsync("alice", topic: "orders", groupId: RawClient.Group);
        await incident.Create("salaries");
        var salariesId = (await incident.Admin.DescribeAll()).Topics["salaries"].Id;
        var shop = incident.Connect("shop", "alice");
        await shop.Produce("orders", bytes: 2_000);
        await shop.Send(Apis.Metadata, new MetadataRequest { Topics = [new() { Name = "refunds" }] });
        await shop.Send(Apis.Metadata, new MetadataRequest { Topics = [new() { Name = null, TopicId = salariesId }] });
        await incident.Connect("other").Produce("orders", bytes: 2_000);

        var ofAlice = await incident.DiagnosisAs("alice").Examine(elapsedMs: 0, CancellationToken.None);
        var errors = ofAlice.Snapshot.Incidents.Where(seen => seen.Cause.Resource != "");
        Assert.Equal(
            ["shop orders", "shop refunds"],
            errors.Select(seen => $"{seen.ClientIds[0]} {seen.Cause.Resource}").Order()
        );
    }

    [Fact]
    public async Task A_client_that_uses_a_group_and_may_not_look_up_its_topic_is_granted_Read()
    {
        await using var incident = await Incident.Start(hasAcls: true);
        await incident.Kafka.AllowAsync("alice", topic: "other", groupId: RawClient.Group);
        var app = incident.Connect("app", "alice");
        incident.Step = () => app.Send(Apis.Metadata, new MetadataRequest { Topics = [new() { Name = "orders" }] });
        Assert.Contains("--operation Describe", (await incident.Finds("client-denied")).Command);

        await app.Send(Apis.FindCoordinator, new FindCoordinatorRequest { CoordinatorKeys = [RawClient.Group] });
        Assert.Contains("--operation Read", (await incident.Finds("client-denied")).Command);
    }

    [Fact]
    public async Task A_silenced_warning_is_counted_and_an_unknown_rule_is_named()
    {
        await using var incident = await Incident.Start();
        var shop = incident.Connect("shop");
        incident.Step = () => shop.Produce("invoices");
        await incident.Finds("client-error");

        const string set = "--alter --broker-defaults --add-config ottla.doctor.silence=";
        Assert.Equal(1, (await incident.Run("configs", set + "client-error")).Status);
        await incident.Run("configs", set + "[client-error:inv*,stuck:billing]");
        await incident.Finds("config-not-applied");
        var run = await incident.Run("doctor", "--timeout 60000");
        Assert.Contains("ok      ottla.doctor.silence silences 1 warning", run.Lines);
        Assert.Contains("advice  ottla.doctor.silence has no effect for stuck. No warning", run.Out);
        Assert.DoesNotContain("invoices", run.Out);
        Assert.Contains("invoices", (await incident.Run("doctor", "--timeout 60000 --verbose")).Out);
    }

    [Theory]
    [InlineData(true, @"a\u001b[2J\u202e\u000ab")]
    [InlineData(false, "a\e[2J\u202e\nb")]
    public async Task A_group_name_is_escaped_only_on_a_terminal(bool isTerminal, string expected)
    {
        const string name = "a\e[2J\u202e\nb";
        await using var incident = await Incident.Start();
        await incident.Create("orders");
        await incident.Run("consumer-groups", $"--group {name} --topic orders --reset-offsets --to-offset 0 --execute");

        var tools = new ToolRunner { IsTerminal = isTerminal };
        Assert.Equal(
            expected + "\n",
            (await tools.Run("consumer-groups", "--bootstrap-server", incident.Servers, "--list")).Out
        );
        var deleted = await tools.Run(
            "consumer-groups",
            "--bootstrap-server",
            incident.Servers,
            "--delete",
            "--group",
            name
        );
        Assert.Equal(!isTerminal, deleted.Out.Contains('\u202e'));
    }

    [Fact]
    public void A_command_spells_out_the_invisible_characters_of_a_name() =>
        Assert.EndsWith(
            @"--group $'a\012\342\200\256\047'",
            new Commands("host:1").Of("doctor", "--group", "a\n\u202e'")
        );

    [Fact]
    public void A_name_that_a_client_has_chosen_stays_one_word_of_a_command() =>
        Assert.Equal(
            @"ottla doctor --bootstrap-server host:1 --group 'a'\''; $(reboot)\'",
            new Commands("host:1").Of("doctor", "--group", @"a'; $(reboot)\")
        );

    private static async Task InitTransactions(RawClient client, int first)
    {
        await client.Send(Apis.FindCoordinator, new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = ["job"] });
        foreach (var number in Enumerable.Range(first, 8))
        {
            var request = new InitProducerIdRequest
            {
                TransactionalId = $"job-{number}",
                TransactionTimeoutMs = 60_000,
            };
            await TestWait.Until(() => client.Send(Apis.InitProducerId, request), response => response.ProducerId >= 0);
        }
    }
}
