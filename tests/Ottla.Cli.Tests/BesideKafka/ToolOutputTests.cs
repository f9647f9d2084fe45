using System.Text.RegularExpressions;

namespace Ottla.Cli.Tests.BesideKafka;

/// <summary>Scripts read the tools' standard output and exit status, so both must be those of Kafka's tools.</summary>
[Trait("Category", "Toolchain"), Trait("Needs", "Kafka")]
public sealed class ToolOutputTests
{
    private const string CreateOrders = "topics @ --create --topic orders --partitions 1";
    private const string ProduceOrders = "console-producer @ --topic orders --sync";

    [Fact]
    public async Task Topics_are_created_described_changed_and_deleted_as_by_Kafkas_tool()
    {
        await using var twins = await TwinClusters.Start();
        await twins.Compare("topics @ --create --topic orders --partitions 2 --config retention.ms=5000000", "Created");
        await twins.Compare("topics @ --create --topic eu.sales", "WARNING");
        await twins.Compare("topics @ --create --topic orders --if-not-exists", "");
        await twins.Compare("topics @ --alter --topic orders --partitions 3", "");
        await twins.Compare("topics @ --describe --topic orders", "PartitionCount: 3");
        await twins.Compare("topics @ --list", "eu.sales\norders");
        await twins.Compare("topics @ --delete --topic eu.sales", "");
        await twins.CompareError("topics @ --describe --topic eu.sales", "eu.sales");
        await twins.CompareError("topics @ --create --topic orders", "already exists");
        await twins.CompareError("topics @ --create --topic wide --replication-factor 2", "replication factor");
        await twins.CompareError("topics @ --list --no-such-option", "no-such-option");
    }

    [Fact]
    public async Task Configs_quotas_and_users_are_changed_and_described_as_by_Kafkas_tool()
    {
        await using var twins = await TwinClusters.Start();
        await twins.Prepare(CreateOrders);
        await twins.Compare(
            "configs @ --alter --topic orders --add-config cleanup.policy=[compact,delete]",
            "Completed"
        );
        await twins.Compare("configs @ --describe --topic orders", "compact,delete");
        await twins.Compare("configs @ --describe --topic orders --all", "segment.bytes");
        await twins.Compare("configs @ --alter --topic orders --delete-config cleanup.policy", "Completed");
        await twins.Compare("configs @ --describe --entity-type topics", "orders");
        await twins.Compare("configs @ --alter --broker-defaults --add-config log.retention.ms=9000000", "Completed");
        await twins.Compare("configs @ --describe --broker-defaults", "9000000");
        await twins.Compare("configs @ --alter --user alice --add-config producer_byte_rate=1024", "Completed");
        await twins.Compare("configs @ --alter --user alice --add-config SCRAM-SHA-256=[password=secret]", "Completed");
        await twins.Compare("configs @ --describe --user alice", "SCRAM-SHA-256");
        await twins.CompareError("configs @ --alter --topic orders --add-config retention.ms=soon", "soon");
    }

    [Fact]
    public async Task Records_are_written_read_and_deleted_as_by_Kafkas_tools()
    {
        const string consume = "console-consumer @ --topic orders --partition 0";
        await using var twins = await TwinClusters.Start();
        await twins.Prepare(CreateOrders);
        await twins.Compare(ProduceOrders, "", input: "plain\n\n");
        await twins.Compare(
            $"{ProduceOrders} {Each("--reader-property", "parse.key=true parse.headers=true null.marker=NULL")}",
            "",
            input: "trace:7,zone:b\tkey\tvalue\ntrace:8\tkey\tNULL\n"
        );
        await twins.Compare(
            "console-consumer @ --topic orders --from-beginning --max-messages 4",
            "plain\n\nvalue\nnull"
        );
        var columns = Each(
            "--formatter-property",
            "print.partition=true print.offset=true print.headers=true print.key=true"
        );
        await twins.Compare($"{consume} --offset 1 --max-messages 3 {columns}", "trace:7,zone:b\tkey\tvalue");
        await twins.CompareOnOneCluster(
            $"{consume} --offset 0 --max-messages 1 --formatter-property print.timestamp=true",
            "CreateTime:"
        );
        await twins.Compare("get-offsets @ --topic orders", "orders:0:4");
        var offsets = twins.Write(
            "offsets.json",
            """{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":2}]}"""
        );
        await twins.Compare($"delete-records @ --offset-json-file {offsets}", "low_watermark: 2");
        await twins.Compare("get-offsets @ --topic-partitions orders:0 --time earliest", "orders:0:2");
        await twins.CompareError("get-offsets @ --topic missing", "match");
        await twins.CompareError("console-producer @", "topic");
    }

    [Fact]
    public async Task Groups_are_described_reset_and_deleted_as_by_Kafkas_tools()
    {
        const string billing = "consumer-groups @ --group billing";
        await using var twins = await TwinClusters.Start();
        await twins.Prepare(CreateOrders);
        await twins.Prepare(ProduceOrders, "a\nb\nc\n");
        await twins.Compare(
            "console-consumer @ --topic orders --group billing --from-beginning --max-messages 2",
            "a\nb"
        );
        await twins.Compare("consumer-groups @ --list", "billing");
        await twins.Compare("consumer-groups @ --list --state", "Empty");
        await twins.Compare("groups @ --list", "billing");
        await twins.Compare($"{billing} --describe", "CURRENT-OFFSET");
        await twins.Compare($"{billing} --describe --state", "Empty");
        await twins.Compare($"{billing} --reset-offsets --topic orders --to-latest --dry-run --export", "orders,0,3");
        await twins.Compare($"{billing} --reset-offsets --topic orders --shift-by -1 --execute", "NEW-OFFSET");
        await twins.Compare($"{billing} --describe --offsets", "orders");
        await twins.Compare($"{billing} --delete-offsets --topic orders", "Successful");
        await twins.Compare($"{billing} --delete", "successful");
        await twins.CompareError($"{billing} --describe", "billing", status: 0);
    }

    [Fact]
    public async Task ACLs_are_added_listed_and_removed_as_by_Kafkas_tool()
    {
        const string readOrders = "--allow-principal User:alice --operation Read --topic orders";
        await using var twins = await TwinClusters.Start(
            brokers: 1,
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:ANONYMOUS")
        );
        await twins.Compare($"acls @ --add {readOrders}", "Adding ACLs");
        await twins.Compare(
            "acls @ --add --deny-principal User:bob --deny-host 127.0.0.2 --group eu- --resource-pattern-type prefixed",
            "DENY"
        );
        await twins.Compare("acls @ --list --topic orders", "User:alice");
        await twins.Compare("acls @ --list --group eu-billing --resource-pattern-type match", "PREFIXED");
        await twins.Compare($"acls @ --remove --force {readOrders}", "");
        await twins.Compare("acls @ --list", "User:bob");
        await twins.CompareError(
            "acls @ --add --allow-principal User:alice --operation Write --group billing",
            "operations"
        );
    }

    [Fact]
    public async Task Partitions_are_moved_and_leaders_elected_as_by_Kafkas_tools()
    {
        await using var twins = await TwinClusters.Start(brokers: 3);
        await twins.Prepare("topics @ --create --topic orders --replica-assignment 1:2");
        await twins.Prepare(ProduceOrders, "a\nb\n");
        var plan = twins.Write(
            "plan.json",
            """{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,1]}]}"""
        );
        await twins.Compare(
            $"reassign-partitions @ --execute --reassignment-json-file {plan} --throttle 1000000",
            "started"
        );
        await twins.WaitFor("reassign-partitions @ --list", "No partition reassignments");
        await twins.Compare("reassign-partitions @ --list", "No partition reassignments");
        await twins.Compare($"reassign-partitions @ --verify --reassignment-json-file {plan}", "is completed");
        await twins.Compare("leader-election @ --election-type preferred --topic orders --partition 0", "orders-0");
        await twins.Compare("topics @ --describe --topic orders", "Leader: 3\tReplicas: 3,1");
        var invalid = twins.Write(
            "invalid.json",
            """{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[9]}]}"""
        );
        await twins.CompareError($"reassign-partitions @ --execute --reassignment-json-file {invalid}", "9");
    }

    [Fact]
    public async Task The_cluster_is_described_as_by_Kafkas_tools()
    {
        // The metadata log must not grow between the two tools.
        await using var twins = await TwinClusters.Start(brokers: 1, ("metadata.max.idle.interval.ms", "0"));
        await twins.Prepare(CreateOrders);
        await twins.Prepare(ProduceOrders, "a\nb\n");
        await twins.CompareOnOneCluster("cluster cluster-id @", twins.First.ClusterId);
        await twins.CompareOnOneCluster("cluster list-endpoints @", "unfenced");
        await twins.CompareOnOneCluster("log-dirs @ --describe --topic-list orders", "orders-0");
        // Kafka pads these columns where Ottla writes tabs. A tool of an earlier release cannot name the newest level.
        await twins.CompareOnOneCluster("features @ describe", "metadata.version", output =>
            Regex.Replace(Regex.Replace(output, @"[ \t]+", " "), @"UNKNOWN \d+|4\.4-IV\d", "newest")
        );
        await twins.CompareOnOneCluster("metadata-quorum @ describe --status", "HighWatermark");
        await twins.Compare("features @ disable --feature share.version", "share.version");
        await twins.Compare("features @ upgrade --feature share.version=1 --dry-run", "share.version");
        await twins.CompareError("features @ upgrade --feature group.version=99", "group.version");
    }

    [Fact]
    public async Task Segments_and_indexes_are_dumped_as_by_Kafkas_tool()
    {
        await using var twins = await TwinClusters.Start();
        await twins.Prepare($"{CreateOrders} --config index.interval.bytes=1");
        await twins.Prepare(ProduceOrders, "a\nb\n");
        await twins.Prepare($"{ProduceOrders} --compression-codec gzip --reader-property parse.key=true", "key\tc\n");
        await twins.Prepare("console-consumer @ --topic orders --group billing --from-beginning --max-messages 1");
        await twins.First.Brokers[0].StopAsync();
        await twins.CompareOnOneCluster($"dump-log --files {Find("orders-0", ".log")}", "compresscodec: gzip");
        await twins.CompareOnOneCluster($"dump-log --print-data-log --files {Find("orders-0", ".log")}", "payload: c");
        await twins.CompareOnOneCluster($"dump-log --files {Find("orders-0", ".index")}", "position:");
        await twins.CompareOnOneCluster($"dump-log --files {Find("orders-0", ".timeindex")}", "timestamp:");
        await twins.CompareOnOneCluster($"dump-log --files {Find("orders-0", ".snapshot")}", "producerId:");
        await twins.CompareOnOneCluster(
            $"dump-log --offsets-decoder --files {Find("__consumer_offsets", ".log")}",
            "billing"
        );
        await twins.CompareOnOneCluster(
            $"dump-log --cluster-metadata-decoder --files {Find("__cluster_metadata", ".log")}",
            "TOPIC_RECORD"
        );

        string Find(string folder, string suffix) =>
            Directory
                .GetFiles(twins.First.DataDirectory!, $"*{suffix}", SearchOption.AllDirectories)
                .Where(path => path.Contains(folder))
                .MaxBy(path => new FileInfo(path).Length)!;
    }

    private static string Each(string option, string values) =>
        string.Join(' ', values.Split(' ').Select(value => $"{option} {value}"));
}
