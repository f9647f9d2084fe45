using Ottla.Protocol.Batches;
using Ottla.Testing;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

public sealed class CoordinatorChecksTests
{
    private static readonly string[] _topics = ["__consumer_offsets", "__transaction_state", "__share_group_state"];

    [Fact]
    public async Task Doctor_fails_for_each_coordinator_until_it_has_loaded_its_partition()
    {
        await using var kafka = await EmbeddedKafka.StartAsync(options =>
            (options.UseTemporaryDirectory, options.Timeout) = (true, TestWait.Timeout)
        );
        foreach (var topic in _topics)
            Assert.Equal(0, (await Run("topics", "--create", "--topic", topic, "--partitions", "1")).Status);

        // The key has a known record type, and then ends too early.
        await RestartWithLogs(TestRecord.BuildBatch(new BatchOptions(), [new TestRecord(0, "\0\0", "value")]));
        var doctor = await TestWait.Until(
            () => Run("doctor"),
            run => _topics.All(topic => run.Out.Contains($"the coordinator on broker 1 cannot load {topic}-0: "))
        );
        Assert.Equal(1, doctor.Status);
        Assert.Contains("the record at offset 0 is invalid", doctor.Out);
        Assert.Contains("restart that broker", doctor.Out);

        await RestartWithLogs(TestRecord.BuildBatch(new BatchOptions(), [new TestRecord(0, "unknown type", "value")]));
        await TestWait.Until(() => Run("doctor"), run => run.Status == 0);

        async Task RestartWithLogs(byte[] batch)
        {
            await kafka.GetBroker(1).StopAsync();
            foreach (var topic in _topics)
            {
                var folder = Directory
                    .GetDirectories(kafka.DataDirectory!, $"{topic}-0", SearchOption.AllDirectories)
                    .Single();
                await File.WriteAllBytesAsync(Path.Combine(folder, $"{0:D20}.log"), batch);
            }

            await kafka.GetBroker(1).StartAsync();
        }

        Task<ToolRun> Run(string verb, params string[] args) =>
            ToolRun.Of(verb, ["--bootstrap-server", kafka.BootstrapServers, .. args]);
    }
}
