using System.Text.RegularExpressions;
using Ottla.Docs.Compose;

namespace Ottla.Docs;

/// <summary>Runs the commands that pages show without output, and checks their effect.</summary>
public sealed partial class PlainCommandsTests
{
    /// <summary>
    /// The commands that no test runs, because they change the machine, need a registry, or are Kafka's own.
    /// </summary>
    private static readonly string[] Untyped =
    [
        "apt install ./artifacts/packages/ottla_*_amd64.deb",
        "dotnet tool install ottla --global --source artifacts/packages",
        "dotnet run -c Release --project bench/Ottla.Bench",
        "dotnet run -c Release --project bench/Ottla.Bench -- compare KAFKA_HOME out/ottla 3 0 0",
        "dotnet tool install ottla --global --source artifacts/feed",
        "dotnet nuget add source \"$PWD/artifacts/feed\" --name ottla",
        "dotnet add package Ottla.Testing",
        "ottla NAME",
        "dotnet test tests/Ottla.Chaos.Tests --filter migrates_from_Apache_Kafka",
        "dotnet test tests/Ottla.Conformance.Tests --filter Category=Long",
        // RaceTests runs the built program with these arguments.
        "dotnet run --project tests/Ottla.Races -- partition 1 1000",
        "chown -R 1000 FOLDER",
        "packaging/image/build ottla:arm64 arm64",
        "buildah push ottla:latest docker://registry.example.com/ottla:0.6.0",
        "kubectl apply -f packaging/kubernetes/ottla.yaml",
        "kubectl create secret generic ottla-security"
            + " --from-file=keystore.pem,secure/ca.pem,secure/crl.pem,secure/node-1/security.properties",
        "kubectl apply -f packaging/kubernetes/ottla-secured.yaml",
        "kubectl rollout status statefulset/ottla",
        "kubectl create secret generic ottla-security --dry-run=client -o yaml \\",
        "--from-file=keystore.pem,secure/ca.pem,secure/crl.pem,secure/node-1/security.properties | kubectl apply -f -",
        "kubectl rollout restart statefulset --selector ottla/cluster=ottla",
        "kubectl rollout status statefulset --selector ottla/cluster=ottla",
        """kubectl patch pvc data-ottla-0 -p '{"spec":{"resources":{"requests":{"storage":"20Gi"}}}}'""",
        "kubectl delete statefulset ottla --cascade=orphan",
        "helm upgrade ottla packaging/helm/ottla --values values.yaml",
        "helm install ottla packaging/helm/ottla --values values.yaml",
        "echo hello | kubectl exec -i ottla-0 -- ottla console-producer --bootstrap-server ottla:9092 --topic orders",
        "kubectl exec ottla-0 -- ottla console-consumer --bootstrap-server ottla:9092 --topic orders --from-beginning --max-messages 1",
        "kubectl exec ottla-0 -- ottla topics --bootstrap-server ottla:9092 --create --topic orders",
    ];

    public static TheoryData<string> OfProgram => [.. Texts(Program())];

    public static TheoryData<string> OfContainers => [.. Texts(RunsContainer())];

    [Theory]
    [Long]
    [MemberData(nameof(OfProgram))]
    public async Task The_program_does_it(string command)
    {
        using var reader = new Reader();
        Directory.CreateSymbolicLink(Path.Combine(reader.Folder, "out"), Reader.ProgramFolder);
        await reader.HasProperties("server.properties");
        if (command.Contains("start server.properties", StringComparison.Ordinal))
            await reader.Does("ottla storage format -t $(ottla storage random-uuid) -c server.properties");
        if (command.Contains("--bootstrap-server", StringComparison.Ordinal))
            await reader.Starts("ottla start");

        var typed = WithTestBuild(command)
            .Replace("HOST:PORT", "127.0.0.1:9092", StringComparison.Ordinal)
            .Replace(" ID ", " $(ottla storage random-uuid) ", StringComparison.Ordinal);
        if (!new Step(0, typed, []).StaysUp)
        {
            await reader.Does(NamedVerb().Replace(typed, "ottla --help | grep -w $1"));
            return;
        }

        var console = "http://127.0.0.1:8080";
        if (typed.Contains(" start", StringComparison.Ordinal))
        {
            await reader.Starts(typed);
        }
        else
        {
            // the node has the port that the console would take
            console = "http://127.0.0.1:9093";
            await reader.Starts($"{typed} --listen {reader.Real(":9093")[1..]}", console);
        }

        using var browser = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        Assert.Contains(
            "<title>",
            await browser.GetStringAsync(new Uri(reader.Real(console)), TestContext.Current.CancellationToken),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Long]
    public async Task The_README_produces_and_consumes_a_message()
    {
        using var reader = new Reader();
        await reader.Starts("ottla start");
        var readMe = await File.ReadAllLinesAsync(
            Path.Combine(PagesTests.Folder, "../README.md"),
            TestContext.Current.CancellationToken
        );
        var steps = Step.Of(readMe).ToList();
        Assert.NotEmpty(steps);
        foreach (var step in steps)
            Assert.Null(await reader.Type(step with { Command = WithTestBuild(step.Command) }));
    }

    /// <summary>Converts the command line to a compose file and runs that, so no container engine is needed.</summary>
    [Theory]
    [Long]
    [MemberData(nameof(OfContainers))]
    public async Task A_container_serves(string command)
    {
        var path = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(path, ComposeFile.OfRun(command), TestContext.Current.CancellationToken);
            using var lab = new ComposeLab(path);
            var node = lab.Nodes.Single();
            lab.Start(node);
            await lab.Healthy(node);
            await lab.Exec(
                node,
                "kafka-topics --bootstrap-server localhost:9092 --create --topic first",
                "Created topic first"
            );
            foreach (var inside in Texts(InContainer()))
                await lab.Exec(node, InContainer().Replace(inside, ""), "^first\n$");
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>At a prompt, zsh passes `#` and the words after it to the program.</summary>
    [Fact]
    public void No_command_ends_with_a_comment()
    {
        var steps =
            from page in PagesTests.Pages.Select(static page => page.Data).Append("../README.md")
            from step in Step.Of(File.ReadAllLines(Path.Combine(PagesTests.Folder, page)))
            select new PlainCommand(page, step.Line, step.Command);
        Assert.DoesNotContain(steps.Concat(PlainCommand.All), static command => Comment().IsMatch(command.Text));
    }

    [Fact]
    public async Task No_command_is_left_out()
    {
        var root = Path.Combine(PagesTests.Folder, "..");
        var integration =
            await File.ReadAllTextAsync(Path.Combine(root, ".ci/run"), TestContext.Current.CancellationToken)
            + await File.ReadAllTextAsync(Path.Combine(root, ".ci/steps"), TestContext.Current.CancellationToken)
            + await File.ReadAllTextAsync(Path.Combine(root, ".ci/full"), TestContext.Current.CancellationToken)
            + await File.ReadAllTextAsync(
                Path.Combine(root, "packaging/nuget/check"),
                TestContext.Current.CancellationToken
            );
        var steps = PagesTests
            .Pages.SelectMany(page => Step.Of(File.ReadAllLines(Path.Combine(PagesTests.Folder, page.Data))))
            .Select(static step => step.Command)
            .ToList();
        Assert.All(PlainCommand.All, command =>
            Assert.True(
                Program().IsMatch(command.Text)
                    || RunsContainer().IsMatch(command.Text)
                    || InContainer().IsMatch(command.Text)
                    || MigrationTests.InPlace().IsMatch(command.Text)
                    || PagesTests.OfTool().IsMatch(command.Text)
                    || steps.Exists(step => step.Contains(command.Text, StringComparison.Ordinal))
                    || command.Text == ConnectingTests.RunDotnet
                    || ConnectAndStreamsTests.JavaCommands.Contains(command.Text)
                    || command.Text == FirstStepsTests.AddToPath
                    || Untyped.Contains(command.Text)
                    || integration.Contains(OutputFolder().Replace(command.Text, ""), StringComparison.Ordinal),
                $"No test types {command}"
            )
        );
    }

    // runs what was built with the tests; .ci/run checks the release build
    private static string WithTestBuild(string command)
    {
        var configuration = Path.GetFileName(Path.GetDirectoryName(AppContext.BaseDirectory.TrimEnd('/')));
        return command
            .Replace("--no-build ", "", StringComparison.Ordinal)
            .Replace(
                "-c Release --project ",
                $"--no-build -c {configuration} --project {PagesTests.Folder}/../",
                StringComparison.Ordinal
            );
    }

    private static IEnumerable<string> Texts(Regex kind) =>
        PlainCommand.All.Select(static command => command.Text).Where(text => kind.IsMatch(text)).Distinct();

    [GeneratedRegex(
        @"^(dotnet run .*--project src/Ottla -- |out/ottla |ottla (help|start|storage|tools|console) (?!config/|password)|ottla [a-z-]+( \.\.\.)?$)"
    )]
    private static partial Regex Program();

    [GeneratedRegex(@"\s#")]
    private static partial Regex Comment();

    // Matches the mere name of a tool, without a command line.
    [GeneratedRegex(@"^ottla ([a-z][a-z-]+)( \.\.\.)?$")]
    private static partial Regex NamedVerb();

    [GeneratedRegex("^(podman|docker) run ")]
    private static partial Regex RunsContainer();

    [GeneratedRegex("^(podman|docker) exec [^ ]+ ")]
    private static partial Regex InContainer();

    [GeneratedRegex(" -o [^ ]+$")]
    private static partial Regex OutputFolder();
}
