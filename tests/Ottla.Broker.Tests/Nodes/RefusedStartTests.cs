using System.Text;
using Ottla.Metadata.Formatting;
using Ottla.Protocol.MetadataRecords;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>A refusal that says that nothing was changed leaves every file and directory as it was.</summary>
public sealed class RefusedStartTests
{
    private const string ClusterId = "MkU3OEVBNTcwNTJENDM2Qk";
    private const string MetadataLog = "/data/__cluster_metadata-0";
    private const string ZooKeeperMode = "belongs to a broker in ZooKeeper mode";

    private readonly MemoryFileSystem _files = new();

    [Theory]
    [InlineData(true, "/data", "/data")]
    [InlineData(false, "/data", "/data")]
    [InlineData(true, "/new,/data", "/new")]
    [InlineData(false, "/data,/new", "/metadata")]
    public async Task The_directory_of_a_ZooKeeper_broker_is_neither_used_nor_formatted(
        bool hasTopicIds,
        string logDirs,
        string metadataDir
    )
    {
        await CreateData();
        _files.DeleteDirectory(MetadataLog);
        WriteVersionZero(ClusterId);
        if (!hasTopicIds)
            _files.DeleteFile("/data/t-0/partition.metadata");

        await AssertRefused(ZooKeeperMode, ("log.dirs", logDirs), ("metadata.log.dir", metadataDir));
        AssertNotFormatted(logDirs, metadataDir);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("version=0\nbroker.id=1\n")]
    public async Task Partitions_without_topic_IDs_or_a_cluster_ID_are_not_formatted_over(string? metaProperties)
    {
        await CreateData();
        _files.DeleteDirectory(MetadataLog);
        _files.DeleteFile("/data/t-0/partition.metadata");
        _files.DeleteFile("/data/meta.properties");
        if (metaProperties is not null)
            _files.Replace("/data/meta.properties", Encoding.ASCII.GetBytes(metaProperties));

        await AssertRefused(ZooKeeperMode);
        AssertNotFormatted("/data", "/data");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_directory_that_Kafka_has_migrated_to_KRaft_starts(bool hasTopicIds)
    {
        var (clusterId, topic) = await CreateData();
        WriteVersionZero(clusterId);
        StoredMetadata.Append(_files, new ZkMigrationStateRecord { ZkMigrationState = 1 });
        await AssertRefused("migration from ZooKeeper that is not finished");
        await AssertRefused(
            "migration from ZooKeeper that is not finished",
            ("process.roles", "broker"),
            ("listeners", "PLAINTEXT://127.0.0.1:0"),
            ("controller.quorum.voters", "2@127.0.0.1:9")
        );

        StoredMetadata.Append(_files, new ZkMigrationStateRecord { ZkMigrationState = 3 });
        if (!hasTopicIds)
            _files.DeleteFile("/data/t-0/partition.metadata");
        await using var node = await TestNode.Start(_files);
        using var client = await node.Connect();

        Assert.Equal(["kept"], await client.Values(topic));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_metadata_log_that_knows_none_of_the_topics_is_refused(bool isZooKeeperData)
    {
        await CreateData();
        _files.Rename("/data", "/old");
        string clusterId;
        await using (var node = await TestNode.Start(_files))
        {
            using var client = await node.Connect();
            if (isZooKeeperData)
                await client.CreateTopic("__consumer_offsets");
            clusterId = node.ClusterId;
        }

        _files.Rename("/old/t-0", "/data/t-0");
        var reason = isZooKeeperData ? ZooKeeperMode : "contains none of the topics";
        if (isZooKeeperData)
        {
            WriteVersionZero(clusterId);
            _files.DeleteFile("/data/t-0/partition.metadata");
            _files.DeleteFile("/data/__consumer_offsets-0/partition.metadata");
        }

        await AssertRefused(reason);
        RemoveOttlaFiles();
        await AssertRefused(reason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_empty_metadata_log_is_refused_before_a_directory_ID_is_assigned(bool hasTopicIds)
    {
        await CreateData();
        _files.DeleteDirectory(MetadataLog);
        _files.Replace(
            "/data/meta.properties",
            Encoding.ASCII.GetBytes($"version=1\nnode.id=1\ncluster.id={ClusterId}\n")
        );
        if (!hasTopicIds)
            _files.DeleteFile("/data/t-0/partition.metadata");

        await AssertRefused("holds a partition of an unknown topic");
    }

    [Fact]
    public async Task Wrong_directories_and_an_unsupported_feature_are_refused()
    {
        await CreateData();
        await AssertRefused("A new disk must be formatted", ("log.dirs", "/data,/new"));
        await AssertRefused("unexpected metadata location", ("log.dirs", "/new,/data"));
        using (_files.TryLock("/held/.lock"))
            await AssertRefused("another process", ("log.dirs", "/data,/new,/held"));

        StoredMetadata.Append(_files, new FeatureLevelRecord { Name = "vendor.version", FeatureLevel = 1 });
        await AssertRefused("vendor.version");
    }

    /// <summary>Leaves the directory of a stopped node with one record, without the files that Kafka lacks.</summary>
    private async Task<(string ClusterId, Topic Topic)> CreateData()
    {
        _files.CreateDirectory("/held");
        (string, Topic) created;
        await using (var node = await TestNode.Start(_files))
        {
            using var client = await node.Connect();
            var topic = await client.CreateTopic("t");
            await client.Produce(topic, Batch.Of("kept"));
            created = (node.ClusterId, topic);
        }

        RemoveOttlaFiles();
        return created;
    }

    private void RemoveOttlaFiles()
    {
        var own = Contents("/data")
            .Keys.Where(path => path.Contains("ottla") || path.EndsWith(".lock", StringComparison.Ordinal));
        foreach (var path in own)
            _files.DeleteFile(path);
    }

    private void WriteVersionZero(string clusterId) =>
        _files.Replace(
            "/data/meta.properties",
            Encoding.ASCII.GetBytes($"version=0\nbroker.id=1\ncluster.id={clusterId}\n")
        );

    private async Task AssertRefused(string reason, params (string Name, string Value)[] configs)
    {
        var before = Contents("/");
        var refused = await Assert.ThrowsAsync<BrokerStartException>(() => TestNode.Start(_files, configs));
        Assert.Contains(reason, refused.Message);
        Assert.Contains("Nothing was changed", refused.Message);
        Assert.Equal(before, Contents("/"));
    }

    private void AssertNotFormatted(string logDirs, string metadataDir)
    {
        var before = Contents("/");
        var request = new FormatRequest
        {
            ClusterId = ClusterId,
            NodeId = new(1),
            LogDirs = logDirs.Split(','),
            MetadataLogDir = metadataDir,
            IsController = false,
            IgnoreFormatted = true,
        };
        Assert.Contains(
            ZooKeeperMode,
            StorageFormatter.Format(_files, TimeProvider.System, new Random(1), request).Error
        );
        Assert.Equal(before, Contents("/"));
    }

    /// <summary>Every path below the directory, with the bytes of each file.</summary>
    private SortedDictionary<string, string> Contents(string directory)
    {
        SortedDictionary<string, string> contents = new(StringComparer.Ordinal);
        foreach (var entry in _files.List(directory))
        {
            var path = Path.Combine(directory, entry.Name);
            contents[path] = entry.IsDirectory ? "" : Convert.ToHexString(_files.ReadAll(path, int.MaxValue));
            foreach (var (inner, bytes) in entry.IsDirectory ? Contents(path) : [])
                contents[inner] = bytes;
        }

        return contents;
    }
}
