using Ottla.Cli;

namespace Ottla.OlderKafka.Tests;

public sealed class CoverageTests
{
    [Fact]
    public void Every_tool_that_connects_to_a_cluster_has_a_step()
    {
        string[] withoutCluster =
        [
            .. "start server-start server-stop storage security lab jmx".Split(' '),
            .. "dump-log metadata-shell completion tools".Split(' '),
        ];
        string[] withOwnTest = ["console", "replica-verification"];
        var withStep = ToolSteps.All(ClusterKind.KRaft39).Select(step => step.Command.Split(' ')[0]);

        Assert.Empty(Verbs.Names.Except([.. withoutCluster, .. withOwnTest, .. withStep]));
    }
}
