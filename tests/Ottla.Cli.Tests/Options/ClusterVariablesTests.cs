using Ottla.Configuration.Sources;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Options;

/// <summary>The variable's file does not exist, so a command fails with its name exactly if it uses it.</summary>
public sealed class ClusterVariablesTests(SharedNode node) : IClassFixture<SharedNode>
{
    private const string Credentials = "/credentials.properties";

    [Theory]
    [InlineData("topics --list")]
    [InlineData("doctor")]
    [InlineData("cluster cluster-id")]
    [InlineData("transactions list")]
    [InlineData("records find --topic t")]
    [InlineData("acls --list")]
    [InlineData("console-consumer --topic t")]
    [InlineData("producer-perf-test --topic t --num-records 1 --throughput 1 --record-size 1")]
    public async Task The_file_applies_with_the_address_of_the_variable(string command)
    {
        var run = await Run(command, Credentials);
        Assert.Contains(Credentials, run.Out + run.Error);
    }

    [Theory]
    [InlineData("topics --list --bootstrap-server @")]
    [InlineData("topics --list --bootstrap-server=@")]
    [InlineData("cluster cluster-id -b @")]
    [InlineData("topics --list --command-config /own")]
    [InlineData("cluster cluster-id --config /own")]
    [InlineData(
        "producer-perf-test --topic t --num-records 1 --throughput 9 --record-size 1 --command-property bootstrap.servers=@"
    )]
    [InlineData("producer-perf-test --topic t --num-records 1 --throughput 9 --record-size 1 --command-config /own")]
    public async Task An_explicit_address_or_file_never_gets_the_credentials_of_the_variable(string command)
    {
        var run = await Run(command, Credentials);
        Assert.True(run.Status == 0, run.Error);
    }

    [Fact]
    public async Task A_change_names_the_cluster_of_the_variable_and_a_listing_does_not()
    {
        var notice = $"ottla: using the cluster at {node.Address} from OTTLA_BOOTSTRAP_SERVER";
        Assert.Contains(notice, (await Run("topics --create --topic named")).Notices);
        Assert.Contains(notice, (await Run("records copy --topic named --to-topic named --execute")).Notices);
        Assert.DoesNotContain(notice, (await Run("topics --create --topic typed --bootstrap-server @")).Notices);
        var listing = await Run("topics --list");
        Assert.Contains("named", listing.Lines);
        Assert.DoesNotContain(notice, listing.Notices);
        Assert.Contains(
            "OTTLA_COMMAND_CONFIG is not used",
            (await Run("topics --list --bootstrap-server @", Credentials)).Notices
        );
        Assert.DoesNotContain("bootstrap-server", (await Run("backup --from /none --list")).Error);
    }

    [Theory]
    [InlineData("OTTLA_BOOTSTRAP_SERVER")]
    [InlineData("OTTLA_COMMAND_CONFIG")]
    public void A_node_takes_no_config_from_the_variables(string variable) =>
        Assert.Null(EnvironmentNames.ToConfig(variable));

    private Task<ToolRun> Run(string command, string configFile = "")
    {
        var variables = new Dictionary<string, string>
        {
            ["OTTLA_BOOTSTRAP_SERVER"] = node.Address,
            ["OTTLA_COMMAND_CONFIG"] = configFile,
        };
        var words = command.Replace("@", node.Address).Split(' ');
        return new ToolRunner { Variables = variables }
            .WithFile("/own", $"bootstrap.servers={node.Address}")
            .Run(words[0], words[1..]);
    }
}
