using Ottla.Broker.Tests.Nodes;
using Ottla.Log.State;
using Ottla.Metadata.Service;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Tools;

namespace Ottla.Broker.Tests.Releases;

/// <summary>
/// This build must read all data that earlier releases stored. The expected values are the inputs that each release was
/// given.
/// </summary>
public sealed class StoredDataTests
{
    private const string FirstRelease = "d7979cd";

    /// <summary>Oldest first. An archive has all the folders and kinds of files that the earlier ones have.</summary>
    private static readonly string[] Commits =
    [
        FirstRelease,
        "0f71c76",
        "4c20c161",
        "0e40d011",
        "191e6b3e",
        "a2108977",
        "e1e4a0b4",
        "eb9ea85a",
        "d58f588d5",
    ];

    public static MatrixTheoryData<string, string> Directories => new(Commits, ["stopped", "killed"]);

    public static TheoryData<string> Since(string first) => [.. Commits.SkipWhile(commit => commit != first)];

    [Theory]
    [MemberData(nameof(Directories))]
    public async Task Records_offsets_configs_and_transactions_are_intact_and_writes_continue(
        string commit,
        string folder
    )
    {
        var release = new StoredRelease(commit);
        await using var node = await release.Start(folder);
        await AssertContents(release, node, hasTransactions: commit != FirstRelease);
        Assert.Contains("log.cleaner.backoff.ms=12345", await release.Run(node, "configs --describe --broker 1"));
        Assert.Equal(20, await Append(node));
    }

    [Theory]
    [MemberData(nameof(Since), "0e40d011")]
    public async Task A_backup_is_restored(string commit)
    {
        var release = new StoredRelease(commit);
        await using var node = await release.Start("empty");
        await release.Run(node, "restore --from /backup");
        await AssertContents(release, node);
    }

    [Theory]
    [InlineData("eb9ea85a", true)]
    [InlineData("d58f588d5", false)]
    public async Task Only_a_backup_without_the_marks_of_a_checked_copy_gets_a_warning(string commit, bool isWarned)
    {
        var runner = new ToolRunner { Files = new StoredRelease(commit).Files };
        var run = await runner.Run("backup", ["--verify", "--from", "/backup"]);
        Assert.Equal(0, run.Status);
        Assert.Equal(isWarned, (run.Out + run.Error + run.Notices).Contains("may lack records"));
    }

    /// <summary>A promotion takes some seconds, so only the latest release is among the quick tests.</summary>
    [Fact]
    public Task The_mirror_of_the_latest_release_continues_and_is_promoted() =>
        A_mirror_continues_and_is_promoted("d58f588d5", storedSourcePort: 16531);

    [Theory, Long]
    [InlineData("0e40d011", 24215)]
    [InlineData("191e6b3e", 31299)]
    [InlineData("a2108977", 10358)]
    [InlineData("e1e4a0b4", 14827)]
    [InlineData("eb9ea85a", 26731)]
    public async Task A_mirror_continues_and_is_promoted(string commit, int storedSourcePort)
    {
        var release = new StoredRelease(commit);
        await using var source = await release.Start("stopped");
        await using var standby = await release.Start("standby", [("node.id", "2")], port =>
            port == storedSourcePort ? source.Port : port
        );
        await AssertContents(release, standby);
        Assert.Equal(20, await Append(source));
        await release.Run(standby, "mirror --promote --name main");
        Assert.Equal(21, await Append(standby));
    }

    [Theory]
    [MemberData(nameof(Since), "4c20c161")]
    public async Task Schemas_users_ACLs_share_state_and_remote_segments_are_intact(string commit)
    {
        var release = new StoredRelease(commit);
        var registryAddress = $"127.0.0.1:{ReservedPort.Next()}";
        await using var node = await release.Start(
            "features",
            [
                ("ottla.registry.listener", registryAddress),
                ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
                ("super.users", "User:ANONYMOUS"),
                ("remote.log.storage.system.enable", "true"),
                ("rsm.config.storage.root", "/remote"),
                ("rlmm.config.remote.log.metadata.topic.num.partitions", "2"),
            ]
        );
        var archived = Enumerable.Range(0, 10).Select(i => Line(i, "null", new string((char)('0' + i), 300_000)));
        await AssertRecords(release, node, "archive", 0, [.. archived]);
        Assert.Equal(
            "archive:0:10",
            (await release.Run(node, "get-offsets --topic archive --time earliest-local")).Trim()
        );
        Assert.Contains(
            "'reader' are SCRAM-SHA-256=iterations=4096",
            await release.Run(node, "configs --describe --entity-type users")
        );
        Assert.Matches(
            "(?s)name=jobs.*User:reader, host=., operation=READ, permissionType=ALLOW",
            await release.Run(node, "acls --list")
        );
        Assert.Matches(
            "workers +jobs +0 +4 +6",
            await release.Run(node, "share-groups --describe --group workers --offsets")
        );

        using var registry = new HttpClient { BaseAddress = new($"http://{registryAddress}") };
        await TestWait.Until(
            async () => (await registry.GetAsync("/subjects")).IsSuccessStatusCode,
            isLoaded => isLoaded
        );
        Assert.Contains("FULL", await registry.GetStringAsync("/config/a-value"));
        (string Path, int Id, string Text)[] schemas =
        [
            ("a-value/versions/1", 1, "Order"),
            ("j-value/versions/1", 2, "required"),
            ("p-value/versions/1", 3, "int32 id = 1"),
            ("a-value/versions/2", 4, "default"),
        ];
        foreach (var (path, id, text) in schemas)
            Assert.Matches($"\"id\":{id},.*{text}", await registry.GetStringAsync($"/subjects/{path}"));
    }

    [Fact]
    public async Task A_producer_fence_still_refuses_the_evicted_producers()
    {
        var release = new StoredRelease("0e40d011");
        release.Files.Replace("/killed/plain-0/ottla-producer-fence", Convert.FromHexString("00000000000003E8"));
        await using var node = await release.Start("killed");
        using var client = await node.Connect();
        var topic = new Topic("plain", default);
        Assert.Equal(ErrorCode.None, (await client.Produce(topic, Batch.From(1001, 0, "new"), version: 9)).ErrorCode);
        Assert.NotEqual(
            ErrorCode.None,
            (await client.Produce(topic, Batch.From(1000, 0, "retry"), version: 9)).ErrorCode
        );
    }

    /// <summary>A node ignores notes that it cannot read, so a healthy start does not show that it can.</summary>
    [Theory]
    [MemberData(nameof(Since), "191e6b3e")]
    public async Task The_notes_on_segments_still_reveal_a_lost_one(string commit)
    {
        var release = new StoredRelease(commit);
        var list = release.Files.ReadAll($"/killed/plain-0/{SegmentListFile.Name}", SegmentListFile.BytesMax);
        var listed = Assert.Single(SegmentListFile.Parse(list)!.Segments);
        Assert.Equal((0, 19, 1_022_016), (listed.BaseOffset, listed.End.NextOffset, listed.End.Bytes));
        Assert.Single(release.Files.List("/killed/plain-0"), file =>
            SegmentListStore.ParseStartFileName(file.Name) == 0
        );

        foreach (var suffix in (string[])["log", "index", "timeindex"])
            release.Files.DeleteFile($"/killed/plain-0/00000000000000000000.{suffix}");
        await using var node = await release.Start("killed");
        Assert.Contains("offsets 0 to 18 are missing", node.Logged());
    }

    [Theory]
    [MemberData(nameof(Since), "a2108977")]
    public async Task The_flushed_end_still_reveals_a_shortened_metadata_log(string commit)
    {
        var release = new StoredRelease(commit);
        using (var log = release.Files.Open("/stopped/__cluster_metadata-0/00000000000000000000.log", OpenFor.Writing))
            log.SetLength(log.Length - 1);
        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => release.Start("stopped"));
        Assert.Contains(MetadataLogRecovery.AcceptLossFile, refusal.Message);
    }

    [Theory]
    [MemberData(nameof(Since), "e1e4a0b4")]
    public async Task The_seen_metadata_still_keep_producer_IDs_from_being_reused(string commit)
    {
        var release = new StoredRelease(commit);
        await (await release.Start("empty")).DisposeAsync();
        var seen = release.Files.ReadAll("/stopped/ottla-metadata-seen", int.MaxValue);
        release.Files.Replace("/empty/ottla-metadata-seen", seen);
        await using var node = await release.Start("empty");
        using var client = await node.Connect();
        // The release had allocated the IDs below 1,000.
        Assert.InRange(await OlderMetadataTests.NewProducerId(client), 1_000, long.MaxValue);
    }

    private static async Task AssertContents(StoredRelease release, TestNode node, bool hasTransactions = true)
    {
        Assert.Equal(
            ["ledger", "plain", "table", "trimmed"],
            Lines(await release.Run(node, "topics --list --exclude-internal"))
        );
        for (var partition = 0; partition < 3; partition++)
        {
            var numbers = Enumerable.Range(0, 60).Where(i => i % 3 == partition);
            var records = numbers.Select(i =>
                $"Offset:{i / 3}\ttrace:{i}\tkey-{i}\tvalue-{i}-{new string('é', 30_000)}"
            );
            await AssertRecords(release, node, "plain", partition, [.. records]);
        }

        await AssertRecords(
            release,
            node,
            "trimmed",
            0,
            [.. Enumerable.Range(4, 6).Select(i => Line(i, "null", $"old-{i}"))]
        );
        await AssertRecords(release, node, "table", 0, [Line(0, "a", "1"), Line(1, "b", "2"), Line(2, "c", "3")]);
        if (hasTransactions)
            await AssertRecords(release, node, "ledger", 0, [Line(0, "null", "entry-0"), Line(4, "null", "entry-2")]);
        Assert.Contains("max.message.bytes=777777", await release.Run(node, "configs --describe --topic plain"));
        Assert.Contains("cleanup.policy=compact", await release.Run(node, "configs --describe --topic table"));

        using var client = await node.Connect();
        var request = new OffsetFetchRequest
        {
            GroupId = "readers",
            Topics = [new() { Name = "plain", PartitionIndexes = [0, 1, 2] }],
        };
        var response = await TestWait.Until(
            () => client.Call<OffsetFetchResponse>(request, 7),
            found => found.ErrorCode == ErrorCode.None
        );
        Assert.Equal(
            ["5 note", "6 note", "7 note"],
            response.Topics[0].Partitions.Select(p => $"{p.CommittedOffset} {p.Metadata}")
        );
    }

    private static async Task AssertRecords(
        StoredRelease release,
        TestNode node,
        string topic,
        int partition,
        string[] expected
    )
    {
        var command =
            $"console-consumer --topic {topic} --partition {partition} --offset earliest --isolation-level read_committed"
            + $" --max-messages {expected.Length} --timeout-ms 60000"
            + " --formatter-property print.offset=true --formatter-property print.headers=true --formatter-property print.key=true";
        Assert.Equal(expected, Lines(await release.Run(node, command)));
    }

    private static async Task<long> Append(TestNode node)
    {
        using var client = await node.Connect();
        var response = await client.Produce(new("plain", default), Batch.Of("next"), version: 9);
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.BaseOffset;
    }

    private static string Line(int offset, string key, string value) => $"Offset:{offset}\tNO_HEADERS\t{key}\t{value}";

    private static string[] Lines(string text) => text.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
}
