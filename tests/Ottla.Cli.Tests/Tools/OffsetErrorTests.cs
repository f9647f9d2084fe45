using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

/// <summary>A partition whose offset cannot be found makes a tool fail.</summary>
public sealed class OffsetErrorTests(SharedNode node) : IClassFixture<SharedNode>
{
    [Fact]
    public async Task Get_offsets_exits_with_1_if_a_partition_has_an_error()
    {
        await ToolRun.Of("topics", "--bootstrap-server", node.Address, "--create", "--topic", "failing");
        // The broker rejects a negative timestamp that is not one of the special values.
        var run = await ToolRun.Of(
            "get-offsets",
            "--bootstrap-server",
            node.Address,
            "--topic",
            "failing",
            "--time",
            "-99"
        );
        Assert.Equal(1, run.Status);
        Assert.Contains("failing-0", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Offsets_for_a_reset_are_never_minus_one_because_of_an_error()
    {
        using var admin = new AdminClient(node.Options(), node.Platform);
        var failed = await Assert.ThrowsAsync<BrokerException>(() =>
            LogOffsets.At(admin, [new("missing", 0)], -1, CancellationToken.None)
        );
        Assert.StartsWith("The offset of missing-0 cannot be found", failed.Message, StringComparison.Ordinal);
    }
}
