using Ottla.Client.Tests.Typed;
using Ottla.TestSupport.Processes;

namespace Ottla.Client.Tests.EndToEnd;

/// <summary>Runs the tests of the low-level client against Apache Kafka. Each class gets an empty cluster.</summary>
[Trait("Category", "Exhaustive")]
[Trait("Needs", "Kafka")]
public sealed class ApacheKafkaEndToEndTests
{
    [Theory]
    [InlineData(typeof(ApplicationErrorTests))]
    [InlineData(typeof(ClientContractTests))]
    [InlineData(typeof(ClientPageTests))]
    [InlineData(typeof(ClientTests))]
    [InlineData(typeof(TransactionTests))]
    [InlineData(typeof(UnreadRecordsTests))]
    public async Task Apache_Kafka_passes(Type tests)
    {
        await using var kafka = new ApacheKafka();
        await kafka.InitializeAsync();
        var environment = new Dictionary<string, string> { ["OTTLA_TEST_CLUSTER"] = kafka.BootstrapServers };
        var run = await BuiltProgram.Run(environment, "Ottla.Client.Tests.dll", "-noColor", "-class", tests.FullName!);
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Matches("Total: [1-9][0-9]*, Errors: 0, Failed: 0, Skipped: 0", run.Output);
    }
}
