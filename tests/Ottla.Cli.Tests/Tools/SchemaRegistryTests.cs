using System.Text;
using Ottla.Testing;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

/// <summary>`--schema-registry` of the console producer and consumer.</summary>
public sealed class SchemaRegistryTests(SharedNode node) : IClassFixture<SharedNode>
{
    private const string Avro = """{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}""";
    private const string Keyed = "--reader-property parse.key=true --reader-property key.separator=|";

    [Theory]
    [InlineData("avsc", Avro, "", "0E")]
    [InlineData(
        "proto",
        """syntax = "proto3"; message A {} message R { int32 n = 1; }""",
        " --value-message R",
        "02020807"
    )]
    [InlineData("json", """{"required":["n"]}""", "", "7B226E223A377D")]
    public async Task Lines_of_JSON_are_encoded_with_a_schema_and_printed_as_JSON(
        string extension,
        string schema,
        string more,
        string payload
    )
    {
        var runner = new ToolRunner { Input = "\"a\"|{ \"n\": 7 }\n"u8.ToArray() }
            .WithFile($"/value.{extension}", "\uFEFF" + schema)
            .WithFile("/key.AVSC", "\"string\"");
        Assert.Equal(
            "",
            (
                await Produce(
                    extension,
                    $"{Keyed}{more} --value-schema /value.{extension} --key-schema /key.AVSC",
                    runner
                )
            ).Error
        );
        Assert.Equal(
            "",
            (await Produce(extension, Keyed + more, runner with { Input = "\"b\"|{\"n\":8}\n"u8.ToArray() })).Error
        );

        Assert.Equal(payload + "0A", Convert.ToHexString((await Consume(extension, "--max-messages 1")).Bytes[5..]));
        var printed = await Consume(
            extension,
            $"--max-messages 2 --formatter-property print.key=true --schema-registry {node.RegistryUrl}"
        );
        Assert.Equal("\"a\"\t{\"n\":7}\n\"b\"\t{\"n\":8}\n", printed.Out);
    }

    [Fact]
    public async Task A_line_that_does_not_match_ends_the_producer_after_the_lines_before_it()
    {
        var runner = new ToolRunner
        {
            Input = Encoding.UTF8.GetBytes("{\"n\":1}\n{\"n\":\"x\"}\n{\"n\":3}\n"),
        }.WithFile("/r.avsc", Avro);
        var run = await Produce("mismatch", "--value-schema /r.avsc", runner);
        Assert.Equal(1, run.Status);
        Assert.Matches("standard input, line 2: .*\\$.n: expected int but found \"x\"", run.Error);
        await node.Produce("mismatch", "plain\n");
        Assert.Equal(
            "{\"n\":1}\nplain\n",
            (await Consume("mismatch", $"--max-messages 2 --schema-registry {node.RegistryUrl}")).Out
        );

        // The port is reserved, and nothing listens on it.
        using var ports = new ClusterNetwork();
        var failed = await Consume(
            "mismatch",
            $"--max-messages 1 --schema-registry http://127.0.0.1:{ports.ReservePort(1)}"
        );
        Assert.Equal((1, ""), (failed.Status, failed.Out));
        Assert.Contains("Cannot reach the schema registry", failed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_id_is_decoded_in_the_context_that_has_the_subject_of_its_topic()
    {
        await Produce("home", "--value-schema /r.avsc", new ToolRunner().WithFile("/r.avsc", Avro));
        var runner = new ToolRunner { Input = "true\n"u8.ToArray() }.WithFile("/b.avsc", "\"boolean\"");
        var registry = $"--schema-registry {node.RegistryUrl}";
        await node.Run(
            "console-producer",
            $"--topic eu --request-timeout-ms 60000 {registry}/contexts/.eu --value-schema /b.avsc",
            runner
        );
        Assert.Equal("true\n", (await Consume("eu", $"--max-messages 1 {registry}")).Out);
    }

    [Theory]
    [InlineData("--sync", "The subject none-value does not exist")]
    [InlineData(
        "--value-schema /bad.avsc",
        "/bad.avsc: Schema registry: Invalid Avro schema at line 2, column 1: unknown type strin."
    )]
    public async Task A_missing_or_invalid_schema_is_reported(string arguments, string problem)
    {
        var run = await Produce("none", arguments, new ToolRunner().WithFile("/bad.avsc", "\n\"strin\""));
        Assert.Equal(1, run.Status);
        Assert.Contains(problem, run.Out + run.Error, StringComparison.Ordinal);
    }

    private Task<ToolRun> Produce(string topic, string arguments, ToolRunner runner) =>
        node.Run(
            "console-producer",
            $"--topic {topic} --request-timeout-ms 60000 --schema-registry {node.RegistryUrl} {arguments}",
            runner
        );

    private Task<ToolRun> Consume(string topic, string arguments) =>
        node.Run("console-consumer", $"--topic {topic} --partition 0 --offset earliest {arguments}");
}
