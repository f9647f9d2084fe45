using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Cli.Tools.Acls;
using Ottla.Cli.Tools.Bench;
using Ottla.Cli.Tools.Checkup;
using Ottla.Cli.Tools.ClusterAdmin;
using Ottla.Cli.Tools.Comparing;
using Ottla.Cli.Tools.Configs;
using Ottla.Cli.Tools.Consuming;
using Ottla.Cli.Tools.Groups;
using Ottla.Cli.Tools.LocalNode;
using Ottla.Cli.Tools.Monitoring;
using Ottla.Cli.Tools.Moves;
using Ottla.Cli.Tools.Performance;
using Ottla.Cli.Tools.Producing;
using Ottla.Cli.Tools.Securing;
using Ottla.Cli.Tools.Shares;
using Ottla.Cli.Tools.Shell;
using Ottla.Cli.Tools.TopicAdmin;
using Ottla.Cli.Tools.Verifiable;

namespace Ottla.Cli.Tools;

/// <summary>The example commands at the end of each verb's help.</summary>
internal static class Examples
{
    private const string Bootstrap = "--bootstrap-server localhost:9092";

    /// <summary>A task, and the command for it.</summary>
    public static IReadOnlyList<(string Task, string Command)> Of(IVerb verb) =>
        verb switch
        {
            Backups.BackupTool =>
            [
                ("back up all topics", $"backup {Bootstrap} --to backups"),
                ("check every file", "backup --from backups --verify"),
                ("keep the last seven backups", "backup --from backups --prune --keep 7"),
            ],
            Backups.RestoreTool =>
            [
                ("restore everything into a new cluster", $"restore {Bootstrap} --from backups"),
                (
                    "restore one topic beside the original",
                    $"restore {Bootstrap} --from backups --topic orders --rename orders=old"
                ),
            ],
            Migration.MigrationCheck =>
            [
                ("check a node of Apache Kafka and its cluster", $"migration-check server.properties {Bootstrap}"),
                ("check a managed service for nodes with 2 GiB", $"migration-check {Bootstrap} --memory 2G"),
            ],
            Topics =>
            [
                ("create a topic", $"topics {Bootstrap} --create --topic orders --partitions 6"),
                ("show leaders, replicas and configs", $"topics {Bootstrap} --describe --topic orders"),
                ("show its consumer groups and their lag", $"topics {Bootstrap} --describe --topic orders --groups"),
                ("add partitions", $"topics {Bootstrap} --alter --topic orders --partitions 12"),
            ],
            ConsoleProducer =>
            [
                ("send lines", $"console-producer {Bootstrap} --topic orders"),
                (
                    "send keys and values, KEY:VALUE",
                    $"console-producer {Bootstrap} --topic orders --reader-property parse.key=true --reader-property key.separator=:"
                ),
            ],
            ConsoleConsumer =>
            [
                (
                    "consume from the beginning and keep waiting",
                    $"console-consumer {Bootstrap} --topic orders --from-beginning"
                ),
                (
                    "also print keys, partitions and offsets",
                    $"console-consumer {Bootstrap} --topic orders --formatter-property print.key=true --formatter-property print.offset=true"
                ),
                (
                    "consume ten records from one partition",
                    $"console-consumer {Bootstrap} --topic orders --partition 0 --offset 100 --max-messages 10"
                ),
            ],
            ConsoleShareConsumer =>
            [
                ("consume records as a queue", $"console-share-consumer {Bootstrap} --topic orders --group workers"),
            ],
            GetOffsets =>
            [
                ("show end offsets", $"get-offsets {Bootstrap} --topic orders"),
                ("show start offsets", $"get-offsets {Bootstrap} --topic orders --time earliest"),
            ],
            DeleteRecords =>
            [
                (
                    "delete records up to the offsets in a file",
                    $"delete-records {Bootstrap} --offset-json-file before.json"
                ),
            ],
            ConsumerGroups =>
            [
                ("show a group's lag", $"consumer-groups {Bootstrap} --describe --group billing"),
                ("watch it", $"consumer-groups {Bootstrap} --describe --group billing --watch"),
                (
                    "reset its offsets to the beginning",
                    $"consumer-groups {Bootstrap} --group billing --topic orders --reset-offsets --to-earliest --execute"
                ),
                ("delete it", $"consumer-groups {Bootstrap} --delete --group billing"),
            ],
            GroupsTool => [("list groups of all types", $"groups {Bootstrap} --list")],
            ShareGroups => [("show a share group's offsets", $"share-groups {Bootstrap} --describe --group workers")],
            DeadLettersTool =>
            [
                ("send dead letters back to the queue", $"dead-letters {Bootstrap} --group workers --redrive"),
            ],
            StreamsGroups => [("show an application's tasks", $"streams-groups {Bootstrap} --describe --group app")],
            StreamsApplicationReset =>
            [
                (
                    "preview a reset",
                    $"streams-application-reset {Bootstrap} --application-id app --input-topics orders --dry-run"
                ),
            ],
            Transactions =>
            [
                ("list transactional ids", $"transactions {Bootstrap} list"),
                ("find hanging transactions", $"transactions {Bootstrap} find-hanging --topic orders"),
            ],
            ConfigsTool =>
            [
                ("show a topic's config overrides", $"configs {Bootstrap} --describe --topic orders"),
                (
                    "set retention to one day",
                    $"configs {Bootstrap} --alter --topic orders --add-config retention.ms=86400000"
                ),
                ("show all configs of a broker", $"configs {Bootstrap} --describe --broker 1 --all"),
                (
                    "limit a client to 1 MB per second",
                    $"configs {Bootstrap} --alter --client app --add-config producer_byte_rate=1000000"
                ),
            ],
            FeaturesTool =>
            [
                ("show feature levels", $"features {Bootstrap} describe"),
                ("raise them after an upgrade", $"features {Bootstrap} upgrade --release-version 4.4"),
            ],
            AclsTool =>
            [
                (
                    "allow a user to read a topic",
                    $"acls {Bootstrap} --add --allow-principal User:ann --consumer --topic orders --group billing"
                ),
                ("list ACLs", $"acls {Bootstrap} --list"),
                (
                    "find out why a user is denied",
                    $"acls {Bootstrap} --explain --principal User:ann --operation Write --topic orders"
                ),
            ],
            SecurityTool =>
            [
                ("secure three nodes", "security init --dir secure --nodes kafka1,kafka2,kafka3"),
                (
                    "renew a node's certificate",
                    "security issue --dir secure --hosts kafka1 --out secure/node-1/keystore.pem"
                ),
            ],
            DelegationTokens =>
            [
                ("list tokens", $"delegation-tokens {Bootstrap} --describe --command-config admin.properties"),
            ],
            ClientMetrics =>
            [
                (
                    "have producers push all metrics every minute",
                    $"client-metrics {Bootstrap} --alter --name all --metrics org.apache.kafka.producer. --interval 60000"
                ),
            ],
            BenchTool =>
            [
                ("measure 10,000 records a second", $"bench {Bootstrap} --label before --json before.json"),
                (
                    "measure again, and plot both runs",
                    $"bench {Bootstrap} --label after --compare before.json --html report.html"
                ),
            ],
            Doctor => [("diagnose a cluster", $"doctor {Bootstrap}")],
            ClusterTool =>
            [
                ("list the nodes", $"cluster list-endpoints {Bootstrap}"),
                ("unregister a removed broker", $"cluster unregister {Bootstrap} --id 3"),
            ],
            BrokerApiVersions => [("show the API versions that brokers support", $"broker-api-versions {Bootstrap}")],
            MetadataQuorum =>
            [
                ("show the quorum leader", $"metadata-quorum {Bootstrap} describe --status"),
                ("show replication lag", $"metadata-quorum {Bootstrap} describe --replication --human-readable"),
            ],
            Comparing.CompareReplicas =>
            [
                ("check all compacted topics", $"compare-replicas {Bootstrap}"),
                ("print a result for each follower", $"compare-replicas {Bootstrap} --output json"),
            ],
            History.HistoryTool =>
            [
                ("show who changed or deleted a topic", $"history changes {Bootstrap} --topic orders"),
                ("show a group's lag last night", $"history lag {Bootstrap} --group billing --at 'yesterday 23:00Z'"),
                ("show when the disks would be full", $"history disk {Bootstrap}"),
            ],
            ClientsTool =>
            [
                ("list all connections", $"clients {Bootstrap}"),
                ("list them as JSON", $"clients {Bootstrap} --output json"),
            ],
            Scrubbing.Scrub =>
            [
                ("check all topics", $"scrub {Bootstrap}"),
                ("check the topics whose names begin with a letter", $"scrub {Bootstrap} --topics '[a-z].*'"),
            ],
            RemoteStorage.RemoteMetadataTool =>
            [
                ("compare the metadata with the store", $"remote-metadata {Bootstrap} --config server.properties"),
                ("rebuild what is missing", $"remote-metadata {Bootstrap} --config server.properties --rebuild"),
            ],
            LeaderElection =>
            [
                (
                    "move leadership back to the preferred replicas",
                    $"leader-election {Bootstrap} --election-type preferred --all-topic-partitions"
                ),
            ],
            Mirrors.MirrorTool =>
            [
                (
                    "copy topics from another cluster",
                    $"mirror {Bootstrap} --create --name old --source source.properties --topics 'orders.*'"
                ),
                ("show the state and the lag", $"mirror {Bootstrap} --describe"),
                ("make the topics writable", $"mirror {Bootstrap} --promote --name old"),
            ],
            Rebalancing.RebalanceTool =>
            [
                ("show the skew and the plan", $"rebalance {Bootstrap}"),
                ("carry it out at 100 MB/s per broker", $"rebalance {Bootstrap} --execute --throttle 100000000"),
                ("empty broker 4", $"rebalance {Bootstrap} --drain 4 --execute"),
                ("even out the leaders of one topic", $"rebalance {Bootstrap} --topic orders --leaders-only --execute"),
            ],
            ReassignPartitions =>
            [
                (
                    "propose a reassignment",
                    $"reassign-partitions {Bootstrap} --generate --topics-to-move-json-file topics.json --broker-list 1,2,3"
                ),
                (
                    "execute it and wait",
                    $"reassign-partitions {Bootstrap} --execute --reassignment-json-file plan.json --throttle 50000000 --wait"
                ),
            ],
            LogDirs => [("show disk usage", $"log-dirs {Bootstrap} --describe --output table")],
            ReplicaVerification =>
            [
                (
                    "compare the replicas of a topic",
                    $"replica-verification --broker-list localhost:9092 --topics-include orders"
                ),
            ],
            Jmx =>
            [
                (
                    "show the brokers' " + "incoming traffic",
                    "jmx --jmx-url http://localhost:8080/metrics --object-name kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec --one-time"
                ),
            ],
            ProducerPerfTest =>
            [
                (
                    "produce a million records at full speed",
                    $"producer-perf-test {Bootstrap} --topic load --num-records 1000000 --record-size 1024 --throughput -1"
                ),
            ],
            ConsumerPerfTest => [("read them", $"consumer-perf-test {Bootstrap} --topic load --num-records 1000000")],
            ShareConsumerPerfTest =>
            [
                (
                    "consume them with a share group",
                    $"share-consumer-perf-test {Bootstrap} --topic load --num-records 1000000"
                ),
            ],
            EndToEndLatency =>
            [
                (
                    "measure latency one record at a time",
                    $"e2e-latency {Bootstrap} --topic load --num-records 10000 --producer-acks all --record-size 100"
                ),
            ],
            VerifiableProducer =>
            [
                ("send a thousand numbers", $"verifiable-producer {Bootstrap} --topic check --max-messages 1000"),
            ],
            VerifiableConsumer =>
            [
                ("read them", $"verifiable-consumer {Bootstrap} --topic check --group-id checkers --max-messages 1000"),
            ],
            VerifiableShareConsumer =>
            [
                (
                    "consume them with a share group",
                    $"verifiable-share-consumer {Bootstrap} --topic check --group-id checkers --max-messages 1000"
                ),
            ],
            DumpLog =>
            [
                (
                    "print the records of a segment",
                    "dump-log --files data/orders-0/00000000000000000000.log --print-data-log"
                ),
                (
                    "print the cluster metadata records",
                    "dump-log --files data/__cluster_metadata-0/00000000000000000000.log --cluster-metadata-decoder"
                ),
            ],
            RecordSets.RecordsTool =>
            [
                ("find an order in all topics", $"records find {Bootstrap} --topics '.*' --filter 4711"),
                (
                    "export the last two hours",
                    $"records export {Bootstrap} --topic orders --from 2h --file orders.jsonl"
                ),
                (
                    "copy a topic without its addresses",
                    $"records copy {Bootstrap} --topic orders --to-topic test --mask value.email --execute"
                ),
            ],
            MetadataShell =>
            [
                (
                    "inspect a topic in a snapshot",
                    "metadata-shell --snapshot 00000000000000000100-0000000001.checkpoint find image/topics"
                ),
            ],
            _ => [],
        };

    public static void Write(IVerb verb, TextWriter output)
    {
        var examples = Of(verb);
        if (examples.Count == 0)
            return;
        output.WriteLine();
        output.WriteHeading("Examples:");
        foreach (var (task, command) in examples)
        {
            output.WriteLine($"  # {task}");
            // Wrapped lines end with a backslash, so that the command can be pasted into a shell.
            output.WriteLine(
                string.Join(" \\\n", TextWrapper.Wrap($"  ottla {command}", TextWrapper.ColumnsMax - 2, "      "))
            );
        }
    }
}
