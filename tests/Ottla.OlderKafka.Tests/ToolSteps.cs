using static Ottla.OlderKafka.Tests.Requirement;
using static Ottla.OlderKafka.Tests.Step;

namespace Ottla.OlderKafka.Tests;

/// <summary>
/// Every mode of every tool that connects to a cluster. Each list builds on the state that those before it have left.
/// </summary>
/// <remarks>
/// `@` stands for the bootstrap option, `@controller` for that of a controller, and `@alice` for the options of a user
/// without rights.
/// </remarks>
internal static class ToolSteps
{
    private const string NeedsOttla = "Apache Kafka.*Ottla";

    /// <summary>The lines that the console producer reads.</summary>
    public const string Input = "one\ntwo\nthree\n";

    public static IReadOnlyDictionary<string, string> Files { get; } =
        new Dictionary<string, string>
        {
            ["/alice"] = OlderCluster.Login,
            ["/delete.json"] = """{"version":1,"partitions":[{"topic":"t","partition":0,"offset":1}]}""",
            ["/topics.json"] = """{"version":1,"topics":[{"topic":"t"}]}""",
            ["/plan.json"] = """{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2,1]}]}""",
        };

    public static IEnumerable<Step> All(ClusterKind kind) =>
        [
            .. Topics(kind),
            .. Records(),
            .. Groups(),
            .. RecordSets(),
            .. NewerGroups(),
            .. Transactions(),
            .. Configs(),
            .. Security(),
            .. Nodes(kind),
            .. kind.UsesZooKeeper ? [] : AtController(),
            .. Moves(),
            .. Measurements(),
            .. OfOttla(kind),
            Change("topics @ --delete --topic t"),
            Read("topics @ --list", @"\A(?!(?s:.*)(?m:^t$))"),
        ];

    private static Step[] Topics(ClusterKind kind) =>
        [
            Change("topics @ --create --topic t --replica-assignment 1:2 --config retention.ms=9999999", "Created"),
            Read("topics @ --describe --topic t", @"retention.ms=9999999\s+Topic: t\s+Partition: 0\s+Leader: 1"),
            Change("topics @ --create --topic c --replication-factor 2 --config cleanup.policy=compact", "Created"),
            Change("topics @ --create --topic load --replication-factor 2", "Created"),
            Read("topics @ --list", "(?m)^load$"),
            Change("topics @ --alter --topic load --partitions 2"),
            Read("topics @ --describe --topic load --output json", "\"partition\":1"),
            Read("topics @ --describe --under-replicated-partitions", @"\A\s*\z"),
            Read("topics @ --describe --topics-with-overrides", kind.HasTopicIds ? "TopicId: (?!A{22})" : "Topic: t"),
            Refused("topics @ --describe --topic-id abcdefghijklmnopqrstuA", "does not exist", Kafka("3.1")),
        ];

    private static Step[] Records() =>
        [
            Change("console-producer @ --topic t --strict"),
            Change("verifiable-producer @ --topic c --max-messages 3 --repeating-keys 2", "\"acked\":3"),
            Change("console-consumer @ --topic t --partition 0 --offset 1 --max-messages 2", "two\nthree"),
            Change("console-consumer @ --topic t --group g --from-beginning --max-messages 2", "one\ntwo"),
            Change(
                "console-consumer @ --include [t] --from-beginning --max-messages 1 --isolation-level read_committed",
                "one"
            ),
            TooNew("console-consumer @ --topic t --command-property group.protocol=consumer", "4.0"),
            Read("get-offsets @ --topic t", "t:0:3"),
            Read("get-offsets @ --topic t --time earliest", "t:0:0"),
            Read("get-offsets @ --topic t --time 1", "t:0:0"),
            Read("get-offsets @ --topic t --time -3", "t:0:[012]", Kafka("3.0")),
            Read("get-offsets @ --topic t --time earliest-local", "t:0:0", Kafka("3.5")),
            Read("get-offsets @ --topic t --time latest-tiered", @"\A\s*\z", Kafka("3.9")),
            TooNew("get-offsets @ --topic t --time earliest-pending-upload", "4.2"),
            Change("delete-records @ --offset-json-file /delete.json --strict", "low_watermark: 1"),
        ];

    private static Step[] Groups() =>
        [
            Read("consumer-groups @ --strict --list", "(?m)^g$"),
            Read("consumer-groups @ --strict --list --state Empty", "g +Empty"),
            Read("consumer-groups @ --strict --list --type classic", "g +Classic"),
            Read("consumer-groups @ --strict --describe --group g", "g +t +0 +2 +3 +1 "),
            Read("consumer-groups @ --strict --describe --all-groups --verbose", "g +t +0 "),
            Read("consumer-groups @ --strict --describe --group g --members", "no active members"),
            Read("consumer-groups @ --strict --describe --group g --state", "Empty"),
            Read("topics @ --describe --topic t --groups", "Group: g.*Lag: 1"),
            Read("groups @ --list --group-type classic", "g +Classic +consumer"),
            Read("groups @ --list --consumer", "g +Classic"),
            Read(
                "consumer-groups @ --strict --group g --all-topics --reset-offsets --shift-by -1 --dry-run",
                "t +0 +1"
            ),
            Read(
                "consumer-groups @ --strict --group g --topic t --reset-offsets --by-duration PT1H --dry-run",
                "t +0 +1"
            ),
            Change("consumer-groups @ --strict --group h --topic t --reset-offsets --to-latest --execute", "t +0 +3"),
            Change("consumer-groups @ --strict --group h --topic t --delete-offsets", "Successful"),
            Change("consumer-groups @ --strict --group i --topic t --reset-offsets --to-earliest --execute", "t +0 +1"),
            Change("consumer-groups @ --strict --group i --delete", "successful"),
            Change(
                "streams-application-reset @ --application-id app --input-topics t --force",
                "Topic: t Partition: 0 Offset: 1"
            ),
        ];

    private static Step[] RecordSets() =>
        [
            Read("records find @ --topic t --filter three", "three(?s:.*)Found 1 record"),
            Change("topics @ --create --topic copied --replication-factor 2", "Created"),
            Read("records copy @ --topic t --to-topic copied", "--execute"),
            Change("records copy @ --topic t --to-topic copied --execute", "Copied 2 records"),
            Change("records export @ --topic copied --file /copied.jsonl", "Exported 2 records"),
            Change("records import @ --file /copied.jsonl --execute", "Imported 2 records"),
            Read("get-offsets @ --topic copied", "copied:0:4"),
            Change("records erase @ --topic c --key 0 --execute", "Wrote a tombstone"),
        ];

    private static Step[] NewerGroups() =>
        [
            Read("share-groups @ --strict --list", @"\A\s*\z"),
            TooNew("share-groups @ --describe --group s", "4.1"),
            TooNew("share-groups @ --describe --group s --members", "4.1"),
            TooNew("share-groups @ --group s --topic t --reset-offsets --to-earliest --execute", "4.1"),
            TooNew("share-groups @ --group s --topic t --delete-offsets", "4.1"),
            TooNew("share-groups @ --group g --delete", "4.1"),
            Read("streams-groups @ --strict --list", @"\A\s*\z"),
            TooNew("streams-groups @ --describe --group s", "4.1"),
            TooNew("streams-groups @ --group s --input-topic t --reset-offsets --to-earliest --execute", "4.1"),
            TooNew("streams-groups @ --group g --input-topic t --delete-offsets", "4.1"),
            TooNew("streams-groups @ --group g --delete", "4.1"),
            TooNew("console-share-consumer @ --topic t --group s", "4.1"),
            TooNew("verifiable-share-consumer @ --topic t --group-id s --max-messages 1", "4.1"),
            TooNew("share-consumer-perf-test @ --topic t --num-records 1", "4.1"),
            TooNew("dead-letters @ --group s --describe", "4.4"),
            TooNew("dead-letters @ --group s --redrive", "4.4"),
            Read("dead-letters @ --group g --topic c --describe", "c has 0 dead letter"),
            Read("consumer-groups @ --strict --describe --group g", "g +t +0 +2 +3 +1 "),
        ];

    private static Step[] Transactions() =>
        [
            Change(
                "producer-perf-test @ --strict --topic load --num-records 20 --record-size 9 --throughput -1 "
                    + "--transactional-id x",
                "20 records sent"
            ),
            Read("transactions @ list", @"x\s.*CompleteCommit", Kafka("3.0")),
            Read("transactions @ list --duration-filter 0", "TransactionalId", Kafka("3.8")),
            TooNew("transactions @ list --transactional-id-pattern x", "4.1"),
            Read("transactions @ describe --transactional-id x", "CompleteCommit", Kafka("3.0")),
            Read("transactions @ describe-producers --topic t --partition 0", @"ProducerId.*\n\d+"),
            Read("transactions @ find-hanging --topic load", "StartOffset"),
            Refused("transactions @ abort --topic t --partition 0 --start-offset 1", "open transaction"),
            Change("transactions @ forceTerminateTransaction --transactionalId x"),
        ];

    private static Step[] Configs() =>
        [
            Change("configs @ --alter --topic t --add-config segment.ms=7777777", "Completed"),
            Read("configs @ --describe --entity-type topics", "segment.ms=7777777"),
            Change("configs @ --alter --broker 1 --add-config log.cleaner.backoff.ms=7777", "Completed"),
            Change("configs @ --alter --broker-defaults --add-config log.cleaner.backoff.ms=8888", "Completed"),
            Read("configs @ --describe --entity-type brokers", "backoff.ms=7777(?s:.*)backoff.ms=8888"),
            Read("configs @ --describe --broker 2 --all", "log.dirs="),
            Read("configs @ --describe --broker-logger 2", "broker-logger 2"),
            Change("configs @ --alter --client app --add-config producer_byte_rate=1000000", "Completed"),
            Read("configs @ --describe --entity-type clients", "producer_byte_rate=1000000"),
            Change("configs @ --alter --ip 127.0.0.9 --add-config connection_creation_rate=99", "Completed"),
            Read("configs @ --describe --entity-type ips", "connection_creation_rate=99"),
            TooNew("configs @ --alter --group g --add-config consumer.session.timeout.ms=50000", "4.0"),
            TooNew("configs @ --describe --group g", "4.1"),
            TooNew("configs @ --describe --entity-type groups", "4.1"),
            Change("client-metrics @ --alter --name m --interval 60000", "Altered", KRaft("3.7")),
            Read("client-metrics @ --list", "m", KRaft("3.7")),
            Read("client-metrics @ --describe --name m", "interval.ms=60000", KRaft("3.7")),
            Read("configs @ --describe --client-metrics m", "interval.ms=60000", KRaft("3.7")),
            Change("client-metrics @ --delete --name m", "Deleted", KRaft("3.7")),
        ];

    private static Step[] Security() =>
        [
            Change("configs @ --alter --user bob --add-config SCRAM-SHA-256=[password=secret]", "Completed"),
            Read("configs @ --describe --user bob", "SCRAM-SHA-256=iterations=4096"),
            Change("configs @ --alter --user bob --delete-config SCRAM-SHA-256", "Completed"),
            Change("acls @ --add --allow-principal User:bob --consumer --topic t --group g", "Adding"),
            Read("acls @ --list --topic t", "User:bob"),
            Read("acls @ --explain --principal User:bob --operation Read --topic t", "(?i)allowed"),
            Change("acls @ --remove --force --allow-principal User:bob --consumer --topic t --group g"),
            Change(
                "acls @ --add --allow-principal User:bob --operation CreateTokens --user-principal User:eve",
                "Adding",
                Kafka("3.3")
            ),
            TooNew("acls @ --add --allow-principal User:bob --operation TwoPhaseCommit --transactional-id x", "4.1"),
            Change("delegation-tokens @alice --create --max-life-time-period -1", "User:alice +User:alice"),
            Read("delegation-tokens @alice --describe", "User:alice +User:alice"),
            Refused(
                "delegation-tokens @alice --create --max-life-time-period -1 --owner-principal User:eve",
                "(?i)authoriz",
                Kafka("3.3")
            ),
            Refused("delegation-tokens @alice --renew --renew-time-period -1 --hmac AAAA", "(?i)not ?found"),
            Refused("delegation-tokens @alice --expire --expiry-time-period -1 --hmac AAAA", "(?i)not ?found"),
            Refused("log-dirs @alice --describe", "(?i)authoriz"),
        ];

    private static Step[] Nodes(ClusterKind kind) =>
        [
            Read("broker-api-versions @", @"id: 2 .*\s+Produce\(0\)"),
            Read("cluster cluster-id @", @"Cluster ID: \S{22}"),
            Read("cluster list-endpoints @", "2 +127.0.0.1"),
            TooNew("cluster list-endpoints @ --include-fenced-brokers", "4.0"),
            Read("cluster safe-to-stop @ --id 2", "Node 2 is safe to stop"),
            Read("cluster safe-to-stop @ --id 2 --queue --wait", "Node 2 is safe to stop"),
            Refused("cluster safe-to-remove @ --from-id 2", "Broker 2 has replicas"),
            TooNew("cluster safe-to-remove @ --from-id 3", "4.1"),
            Refused("cluster unregister @ --id 9", "(?i)not ?registered", KRaft("3.0")),
            Read("metadata-quorum @ describe --status", "LeaderId: +1", KRaft("3.0")),
            Read("metadata-quorum @ describe --replication", "Observer", KRaft("3.0")),
            Refused(
                "metadata-quorum @ remove-controller -i 5 -d abcdefghijklmnopqrstuA",
                "kraft.version",
                KRaft("3.9")
            ),
            Read("features @ describe", kind.UsesZooKeeper ? @"\A\s*\z" : "FinalizedVersionLevel: 3.9-IV0"),
            Refused("features @ upgrade --feature group.version=1", "group.version"),
            Refused("features @ downgrade --feature metadata.version=7 --dry-run", "metadata.version", Kafka("3.3")),
            Refused("features @ disable --feature metadata.version", "metadata.version", Kafka("3.3")),
            Read("log-dirs @ --describe", "\"partition\":\"t-0\""),
            Read("log-dirs @ --describe --topic-list t --output table", "t "),
        ];

    private static Step[] AtController() =>
        [
            Read("cluster list-endpoints @controller", "1 +.*controller"),
            Read("metadata-quorum @controller describe --status", "LeaderId: +1"),
            Read("features @controller describe", "3.9-IV0"),
            Read("acls @controller --list"),
            Read("configs @controller --describe --broker 1 --all", "log.dirs="),
            TooNew("configs @controller --alter --group g --add-config consumer.session.timeout.ms=50000", "4.0"),
            Read("reassign-partitions @controller --list", "No partition reassignments"),
        ];

    private static Step[] Moves() =>
        [
            Read(
                "reassign-partitions @ --generate --topics-to-move-json-file /topics.json --broker-list 1,2",
                "Proposed"
            ),
            TooNew(
                "reassign-partitions @ --execute --reassignment-json-file /plan.json --throttle 9999 "
                    + "--disallow-replication-factor-change",
                "4.1"
            ),
            Read("configs @ --describe --broker 1", @"\A(?!(?s:.*)throttled)"),
            Change(
                "reassign-partitions @ --execute --reassignment-json-file /plan.json --throttle 9999999",
                "Successfully started"
            ),
            Read("reassign-partitions @ --verify --reassignment-json-file /plan.json", "is completed(?s:.*)Clearing"),
            Read("reassign-partitions @ --list", "No partition reassignments"),
            Change("reassign-partitions @ --cancel --reassignment-json-file /plan.json", "None of the specified"),
            Change("leader-election @ --election-type preferred --topic t --partition 0", "Successfully|Valid replica"),
            Read("topics @ --describe --topic t", @"Leader: 2\s+Replicas: 2,1"),
            Change("leader-election @ --election-type preferred --all-topic-partitions"),
            Change("leader-election @ --election-type unclean --topic t --partition 0", "Valid replica"),
            Change("topics @ --create --topic skewed --replica-assignment 1,1,1,1", "Created"),
            Read("rebalance @ --topic skewed", "--execute"),
            Change("rebalance @ --topic skewed --execute --throttle 9999999"),
            Read("topics @ --describe --topic skewed", @"Replicas: 2\s"),
            Refused("rebalance @ --topic skewed --drain 1 --execute", "Moved 2 of 2(?s:.*)Broker 1 is not empty"),
            Read("topics @ --describe --topic skewed", @"(?s)(Replicas: 2\s.*){4}"),
            Change("rebalance @ --leaders-only --execute"),
            Change("rebalance @ --cancel"),
            Change("topics @ --delete --topic skewed"),
            Read("compare-replicas @", @"[1-9]\d* equal to the leader, 0 different, 0 not checked"),
        ];

    private static Step[] Measurements() =>
        [
            Change("verifiable-consumer @ --topic load --group-id v --max-messages 3", "records_consumed"),
            TooNew("verifiable-consumer @ --topic load --group-id w --group-protocol consumer", "4.0"),
            TooNew(
                "consumer-perf-test @ --topic load --num-records 1 --command-property group.protocol=consumer",
                "4.0"
            ),
            TooNew("verifiable-share-consumer @ --topic t --group-id s --offset-reset-strategy earliest", "4.0"),
            Change("consumer-perf-test @ --topic load --num-records 20", @", 20, "),
            Change("e2e-latency @ --topic load --num-records 5 --producer-acks all --record-size 9", "Percentiles"),
            Change("bench @ --duration 1 --warmup 0 --rate 100", "p99|99"),
        ];

    private static Step[] OfOttla(ClusterKind kind) =>
        [
            Read("doctor @ --verbose", @"\A(?!(?s:.*)too old)"),
            Read("doctor @ --group g", "(?i)lag"),
            Read("doctor @ --topic t"),
            Refused("clients @", NeedsOttla),
            Refused("clients @ --topic t", NeedsOttla),
            Refused("history changes @", NeedsOttla),
            Refused("history lag @ --group g", NeedsOttla),
            Refused("history topics @", NeedsOttla),
            Refused("history disk @", NeedsOttla),
            Change("doctor @ --bundle /bundle.zip", "bundle.zip"),
            Refused("scrub @", NeedsOttla),
            Refused("remote-metadata @ --override rsm.config.storage.root=/store", "no tiered topic"),
            Refused("mirror @ --describe", NeedsOttla),
            Refused("mirror @ --create --name m --source /old --topics t", NeedsOttla),
            Change("backup @ --to /backups --topic t"),
            Refused("restore @ --from /backups --rename t=u", NeedsOttla),
            kind.UsesZooKeeper ? Refused("migration-check @", "ZooKeeper") : Read("migration-check @", "no blocker"),
        ];
}
