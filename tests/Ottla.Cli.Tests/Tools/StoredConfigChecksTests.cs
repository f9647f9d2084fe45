using Ottla.Testing;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

public sealed class StoredConfigChecksTests
{
    [Fact]
    public async Task Doctor_names_a_config_without_effect_once_with_all_its_topics_until_it_is_deleted()
    {
        await using var kafka = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);
        await Run("topics", "--create", "--topic", "a", "--config", "preallocate=true");
        await Run("topics", "--create", "--topic", "b", "--config", "preallocate=true");
        var doctor = await Run("doctor");
        Assert.Equal(0, doctor.Status);
        Assert.Single(doctor.Lines, line => line.Contains("stored config", StringComparison.Ordinal));
        Assert.Contains("the stored config preallocate on topics a, b has no effect", doctor.Out);

        await Run("configs", "--alter", "--topic", "a", "--delete-config", "preallocate");
        await TestWait.Until(() => Run("doctor"), run => run.Out.Contains("preallocate on topic b has no effect"));

        Task<ToolRun> Run(string verb, params string[] args) =>
            new ToolRunner().Run(verb, ["--bootstrap-server", kafka.BootstrapServers, .. args]);
    }
}
