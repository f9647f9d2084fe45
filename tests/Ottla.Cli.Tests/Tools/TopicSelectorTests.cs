using Ottla.Cli.Options;
using Ottla.Cli.Tools.Filters;
using Ottla.TestSupport.Clients;

namespace Ottla.Cli.Tests.Tools;

public sealed class TopicSelectorTests(SharedNode node) : IClassFixture<SharedNode>
{
    [Theory]
    [InlineData("--topic a.b", "a.b")]
    [InlineData("--topics a.b", "a.b a-b")]
    [InlineData("--topic c --topic a.b", "a.b c")]
    [InlineData("--topics '(?i)C' --topic a.b", "a.b c")]
    public void Names_are_literal_and_add_to_the_patterns(string args, string selected)
    {
        string[] topics = ["a.b", "a-b", "A.B", "c"];
        Assert.Equal(selected.Split(' '), topics.Where(TopicFilter.WithQuantifiers(PatternOf(args)).Accepts));
    }

    [Fact]
    public void The_order_of_names_does_not_change_the_selection() =>
        Assert.Equal("a,b", PatternOf("--topic b --topic a --topic b"));

    [Theory]
    [InlineData("backup", "--to /store")]
    [InlineData("mirror", "--pause --name old")]
    [InlineData("rebalance", "--execute")]
    [InlineData("scrub", "--accept-loss")]
    [InlineData("compare-replicas", "--max-keys 1")]
    public async Task A_pattern_or_a_second_name_is_refused(string verb, string args)
    {
        Assert.StartsWith("'a.*' is not a topic name", (await node.Run(verb, $"{args} --topic a.*")).Error);
        Assert.StartsWith("'b' belongs to no option", (await node.Run(verb, $"{args} --topic a b")).Error);
    }

    private static string PatternOf(string args)
    {
        var parser = new OptionParser();
        var selector = new TopicSelector(parser, "", "");
        return selector.Pattern(parser.Parse(args.Split(' ')))!;
    }
}
