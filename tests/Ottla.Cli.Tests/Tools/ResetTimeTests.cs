using Ottla.TestSupport.Clients;

namespace Ottla.Cli.Tests.Tools;

public sealed class ResetTimeTests(SharedNode node) : IClassFixture<SharedNode>
{
    /// <summary>One millisecond before 1970 is -1, which ListOffsets takes for the end of the log.</summary>
    [Theory]
    [InlineData("consumer-groups")]
    [InlineData("share-groups")]
    public async Task A_time_before_1970_resets_to_the_first_record(string verb)
    {
        await node.Produce(verb, "a\nb\n");
        var run = await node.Run(
            verb,
            $"--reset-offsets --group {verb} --topic {verb} --to-datetime 1969-12-31T23:59:59.999Z --dry-run"
        );
        Assert.Equal([verb, verb, "0", "0"], run.Lines[^1].Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }
}
