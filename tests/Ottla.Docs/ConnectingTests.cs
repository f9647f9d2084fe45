namespace Ottla.Docs;

/// <summary>Runs each program of `docs/connecting.md` against a node, with the real client of its language.</summary>
/// <remarks>
/// Go is in the category Toolchain, which .ci/full runs: installing and compiling it takes too long for every change.
/// </remarks>
public sealed class ConnectingTests
{
    internal const string RunDotnet = "dotnet run hello.cs";

    private const string At = "--bootstrap-server 127.0.0.1:9092";

    private static readonly string Page = File.ReadAllText(Path.Combine(PagesTests.Folder, "connecting.md"));

    [Fact]
    [Long]
    [Trait("Needs", "Kafka")]
    public async Task The_Java_sample_produces_and_consumes()
    {
        // Kafka's distribution keeps its jars in libs; the one of the acceptance suites has a folder per release
        var kafka = MigrationTests.Kafka;
        using var reader = new Reader();
        await SkipUnless(
            reader,
            "java --list-modules | grep jdk.compiler",
            "Java with its compiler is not on the PATH"
        );
        await SkipUnless(
            reader,
            $"find '{kafka}/' -name 'kafka-clients-*.jar' | grep .",
            $"Set KAFKA_HOME: there is no kafka-clients jar in {kafka}"
        );
        var classPath = $"{kafka}/libs/*:{kafka}/lib/4.4.0/*:{kafka}/lib/common/*";
        await RunSample(reader, Sample("java"), "Hello.java", $"java -cp '{classPath}' Hello.java", "hello-java");
    }

    [Fact]
    [Long]
    public async Task The_Python_sample_produces_and_consumes()
    {
        // Debian's packages belong to this interpreter, which may not be the first on the PATH
        using var reader = new Reader();
        await SkipUnless(
            reader,
            "/usr/bin/python3 -c 'import confluent_kafka'",
            "The Debian package python3-confluent-kafka is not installed"
        );
        await RunSample(reader, Sample("python"), "hello.py", "/usr/bin/python3 hello.py", "hello-python");
    }

    [Fact]
    [Trait("Category", "Toolchain")]
    public async Task The_Go_sample_produces_and_consumes()
    {
        const string Packaged = "github.com/Shopify/sarama";
        using var reader = new Reader();
        await SkipUnless(
            reader,
            $"go version && test -d /usr/share/gocode/src/{Packaged}",
            "Needs the Debian packages golang-go and golang-github-shopify-sarama-dev"
        );
        var sample = Sample("go").Replace("github.com/IBM/sarama", Packaged, StringComparison.Ordinal);
        await RunSample(
            reader,
            sample,
            "hello.go",
            "CGO_ENABLED=0 GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE=$PWD/cache go run hello.go",
            "hello-go"
        );
    }

    [Fact]
    [Long]
    public async Task The_Node_sample_produces_and_consumes()
    {
        using var reader = new Reader();
        await SkipUnless(reader, "command -v node && command -v npm", "Node.js and npm are not on the PATH");
        await reader.Does(
            "npm install --prefix . --prefer-offline --ignore-scripts --no-audit --no-fund kafkajs@2.2.4"
        );
        await RunSample(reader, Sample("js"), "hello.mjs", "node hello.mjs", "hello-node");
    }

    [Fact]
    [Long]
    public async Task The_dotnet_sample_produces_and_consumes()
    {
        using var reader = new Reader();
        await RunSample(
            reader,
            Sample("csharp"),
            "hello.cs",
            $"{RunDotnet} --disable-build-servers --artifacts-path artifacts",
            "hello-dotnet"
        );
    }

    private static string Sample(string language) =>
        Assert.Single(Page.Split($"```{language}\n").Skip(1)).Split("```")[0];

    private static async Task SkipUnless(Reader reader, string command, string reason)
    {
        var printed = await reader.Run($"{command} && echo found it");
        Assert.SkipUnless(printed.EndsWith("found it\n", StringComparison.Ordinal), reason);
    }

    private static async Task RunSample(Reader reader, string sample, string file, string command, string group)
    {
        await File.WriteAllTextAsync(
            Path.Combine(reader.Folder, file),
            reader.Real(sample),
            TestContext.Current.CancellationToken
        );
        await reader.Starts("ottla start");
        await reader.Does($"ottla topics {At} --create --topic greetings");

        var printed = await reader.Run($"{command} && echo exited normally");
        Assert.True(
            new Step(0, command, ["…", "received hello", "…", "exited normally"]).Matches(printed),
            $"$ {command}\nprinted\n{printed}"
        );

        // partition 0, committed offset 1, end offset 1, lag 0
        Assert.Matches(
            $"{group} +greetings +0 +1 +1 +0 ",
            await reader.Run($"ottla consumer-groups {At} --describe --group {group}")
        );
    }
}
