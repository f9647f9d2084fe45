using System.Security.Cryptography;
using System.Text;
using Ottla.Backup.Format;
using Ottla.ClusterCopy.State;
using Ottla.Testing;
using static Ottla.Backup.Tests.TestCluster;

namespace Ottla.Backup.Tests;

public sealed class FormatTests
{
    /// <summary>Written by the first release. Never regenerate it: every later version must restore it.</summary>
    private static readonly string Version1 = Path.Combine(AppContext.BaseDirectory, "Version1");

    private static string[] ManifestLines =>
        File.ReadAllLines(Directory.GetFiles(Path.Combine(Version1, "backups")).Max()!);

    [Fact]
    public async Task An_embedded_cluster_starts_from_a_backup_of_version_1()
    {
        await using var cluster = await Start(options => options.BackupDirectory = Version1);
        Assert.Equal("1=second 2=committed 6=last", await cluster.Read("orders"));
        Assert.Equal("0=Oslo 1=Rome 2=", await cluster.Read("users"));
        Assert.Equal("compact", await cluster.Config("users", "cleanup.policy"));
        Assert.Equal("orders-0=2", await cluster.Offsets("billing"));
        Assert.Equal("\"string\"", await cluster.Rest("GET", "/schemas/ids/1/schema"));
        Assert.Equal(1e6, (await cluster.Admin.Quotas.DescribeAll(default)).Single().Limits["producer_byte_rate"]);
    }

    /// <summary>Its manifest is a chain of two index parts. Never regenerate it.</summary>
    [Fact]
    public async Task An_embedded_cluster_starts_from_a_backup_of_version_2()
    {
        await using var cluster = await Start(options =>
            options.BackupDirectory = Path.Combine(AppContext.BaseDirectory, "Version2")
        );
        Assert.Equal("0=first 1=second", await cluster.Read("orders"));
        Assert.Equal("orders-0=1", await cluster.Offsets("billing"));
    }

    [Fact, Long]
    public async Task A_secured_embedded_cluster_starts_from_an_older_backup_with_its_ACLs()
    {
        await using var kafka = await EmbeddedKafka.StartAsync(
            new EmbeddedKafkaOptions
            {
                BackupDirectory = Version1,
                BackupId = Path.GetFileNameWithoutExtension(
                    Directory.GetFiles(Path.Combine(Version1, "backups")).Min()
                ),
                Security = EmbeddedSecurity.SaslSsl,
                EnforceAcls = true,
                Timeout = TestWait.Timeout,
            }
        );
        Assert.Equal("second", Assert.Single(await kafka.ReadAllAsync("orders")).Value);
        Assert.Equal(
            "User:billing",
            Assert.Single((await AclCopy.Read(kafka.Clients.Admin, default))!).Entry.Principal
        );
    }

    [Fact]
    public async Task Messages_of_an_old_format_are_restored_with_their_offsets()
    {
        var store = new TestStore();
        await Batches.Save(
            store,
            0,
            4,
            (byte[])[.. Batches.Of(0, "a"), .. Batches.Legacy(2, 'b'), .. Batches.Of(3, "c")]
        );
        await using var cluster = await Start();
        await store.Restore(cluster);
        Assert.Equal("0=a 2=b 3=c", await cluster.Read("orders"));
    }

    [Fact]
    public void A_byte_order_mark_and_CRLF_are_accepted_and_a_newer_version_is_refused()
    {
        var text = $"\uFEFF{string.Join("\r\n", ManifestLines)}\r\n";
        Assert.Equal(2, ManifestFile.Read("m", Encoding.UTF8.GetBytes(text)).Topics.Count);
        var newer = """{"format":"ottla-backup","version":3}"""u8.ToArray();
        Assert.Contains(
            "format version 3",
            Assert.Throws<BackupException>(() => ManifestFile.Read("m", newer)).Message
        );
    }

    [Fact]
    public void A_delta_rebuilds_any_text_and_has_the_size_of_the_change()
    {
        var random = new Random(1);
        var entries = Enumerable.Range(0, 500).Select(_ => Entry()).ToList();
        byte[] old = [];
        for (var round = 0; round < 100; round++)
        {
            entries.RemoveAt(random.Next(entries.Count));
            entries.Insert(random.Next(entries.Count), Entry());
            var next = Encoding.UTF8.GetBytes(string.Join(',', entries));
            var delta = ManifestDelta.Encode(old, next);
            Assert.Equal(next, ManifestDelta.Apply(old, delta));
            Assert.Null(ManifestDelta.Apply(old, delta[..12]));
            Assert.True(round == 0 || (delta.Length < 200 && ManifestDelta.Apply([], delta) is null));
            old = next;
        }

        string Entry() => random.Next(4) == 0 ? "{}" : $"{{\"tag\":{random.NextInt64()}}}";
    }

    [Theory]
    [InlineData("\"name\":\"orders\",\"id\":\"", "\"name\":\"orders\",\"id\":\"../../")]
    [InlineData("\"name\":\"orders\"", "\"name\":\"../orders\"")]
    [InlineData("\"name\":\"orders\"", "\"name\":\"users\"")]
    [InlineData("\"name\":\"orders\"", "\"name\":\"__consumer_offsets\"")]
    [InlineData("\"name\":\"orders\"", "\"name\":null")]
    [InlineData("\"tag\":", "\"tag\":\"../x\",\"was\":")]
    [InlineData("\"bytes\":", "\"bytes\":2000000000,\"was\":")]
    [InlineData("\"end\":", "\"end\":-")]
    [InlineData("\"partitions\":[", "\"partitions\":[null,")]
    [InlineData("\"offsets\":[", "\"offsets\":[null,")]
    [InlineData("\"groups\":", "\"missing\":")]
    [InlineData("\"schemaType\":", "\"references\":7,\"schemaType\":")]
    public void An_invalid_manifest_is_refused_although_its_checksum_is_right(string original, string replacement)
    {
        var body = ManifestLines[1].Replace(original, replacement);
        var checksum = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(body)));
        var file = Encoding.UTF8.GetBytes(
            $$"""{"format":"ottla-backup","version":1,"sha256":"{{checksum}}"}""" + $"\n{body}"
        );
        var message = Assert.Throws<BackupException>(() => ManifestFile.Read("m", file)).Message;
        Assert.StartsWith("m is damaged", message);
        Assert.DoesNotContain("checksum", message);
    }
}
