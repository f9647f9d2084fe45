using Ottla.Testing;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

public sealed class ScrubTests
{
    [Fact, Long]
    public async Task The_exit_status_is_1_until_all_replicas_are_checked_and_intact()
    {
        await using var kafka = await EmbeddedKafka.StartAsync(options =>
            (options.Brokers, options.UseTemporaryDirectory) = (2, true)
        );
        await kafka.CreateTopicAsync("orders");
        await kafka.ProduceAsync("orders", "key", "value");
        await kafka.GetBroker(2).StopAsync();
        await Until(1, "Broker 2 was not checked: it is offline.", "scrub");

        var segment = Directory
            .GetFiles(Path.Combine(kafka.DataDirectory!, "node-1"), "*.log", SearchOption.AllDirectories)
            .Single(path => path.Contains("orders-0"));
        var whole = await File.ReadAllBytesAsync(segment);
        using (var file = File.OpenHandle(segment, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            RandomAccess.Write(file, "X"u8, whole.Length - 2);
        await Until(
            1,
            "it needs offset 0 from another replica, but broker 2 is offline.",
            "scrub",
            "--topics",
            "ord.*"
        );
        await Until(1, "on broker 1, orders-0 is damaged: offsets 0 to 0 are corrupt", "doctor");

        await kafka.GetBroker(2).StartAsync();
        await Until(0, "on 2 broker(s). No damage remains.", "scrub");
        Assert.Equal(whole, await File.ReadAllBytesAsync(segment));
        await Until(1, "", "scrub", "--topics", "odrers");
        var partly = await ToolRun.Of(
            "scrub",
            "--bootstrap-server",
            kafka.GetBroker(1).Address,
            "--topics",
            "orders,odrers"
        );
        Assert.Equal("Warning: no topic matches odrers.", partly.Error.Trim());

        Task Until(int status, string text, string verb, params string[] args) =>
            TestWait.Until(
                () => ToolRun.Of(verb, ["--bootstrap-server", kafka.GetBroker(1).Address, .. args]),
                run => run.Status == status && run.Out.Contains(text)
            );
    }

    [Fact, Long]
    public async Task A_single_node_gets_its_groups_back_once_the_loss_of_a_corrupt_commit_is_accepted()
    {
        await using var kafka = await EmbeddedKafka.StartAsync(options => options.UseTemporaryDirectory = true);
        await kafka.CreateTopicAsync("orders");
        await kafka.ProduceAsync("orders", "key", "value");
        await Commit("first");
        await Commit("second");
        await kafka.GetBroker(1).StopAsync();
        var segment = Directory
            .GetFiles(kafka.DataDirectory!, "*.log", SearchOption.AllDirectories)
            .Single(path =>
                path.Contains("__consumer_offsets") && File.ReadAllBytes(path).AsSpan().IndexOf("second"u8) >= 0
            );
        var bytes = await File.ReadAllBytesAsync(segment);
        bytes[bytes.AsSpan().LastIndexOf("second"u8)] ^= 1;
        await File.WriteAllBytesAsync(segment, bytes);
        await kafka.GetBroker(1).StartAsync();

        await Until(
            1,
            "run ottla scrub --bootstrap-server HOST:PORT --accept-loss --topics __consumer_offsets",
            "scrub"
        );
        await Until(1, "The broker retries every second.", "doctor");
        await Until(1, "", "scrub", "--accept-loss");
        await Until(1, "", "scrub", "--topics", "orders", "__consumer_offsets");
        await Until(0, "has lost records", "scrub", "--accept-loss", "--topics", "__consumer_offsets");
        await Until(0, "orders", "consumer-groups", "--group", "first", "--describe");
        await Commit("second");
        await Until(0, "", "doctor");

        Task Commit(string group) =>
            Until(
                0,
                group,
                "consumer-groups",
                "--group",
                group,
                "--topic",
                "orders",
                "--reset-offsets",
                "--to-latest",
                "--execute"
            );

        Task Until(int status, string text, string verb, params string[] args) =>
            TestWait.Until(
                () => ToolRun.Of(verb, ["--bootstrap-server", kafka.GetBroker(1).Address, .. args]),
                run => run.Status == status && run.Out.Contains(text)
            );
    }
}
