namespace Ottla.Docs;

/// <summary>
/// The C# on the libraries' pages and in their packages is taken from `samples/`, which `packaging/nuget/check` builds
/// and runs. The examples of the low-level client are taken from the test that runs them.
/// </summary>
public sealed class SampleTests
{
    private const string LowLevelExamples = "tests/Ottla.Client.Tests/EndToEnd/ClientPageTests.cs";

    private static readonly string Root = Path.GetFullPath(Path.Combine(PagesTests.Folder, ".."));

    public static TheoryData<string> Pages =>
        [
            "README.md",
            "docs/testing.md",
            "docs/client.md",
            "docs/hosting.md",
            "docs/recipes.md",
            .. ((string[])["Client", "Testing", "Testing.WebConsole", "Extensions.Hosting", "Aspire.Hosting"]).Select(
                name => $"packaging/nuget/Ottla.{name}/README.md"
            ),
        ];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Every_code_block_is_part_of_a_sample(string page)
    {
        var samples = Directory
            .GetDirectories(Path.Combine(Root, "samples"))
            .SelectMany(folder => Directory.GetFiles(folder, "*.cs"))
            .Append(Path.Combine(Root, LowLevelExamples))
            .Select(path => Flat(File.ReadAllText(path)))
            .ToList();
        var blocks = File.ReadAllText(Path.Combine(Root, page))
            .Split("```csharp\n")[1..]
            .Select(block => Flat(block.Split("```")[0]))
            .ToList();
        Assert.NotEmpty(blocks);
        Assert.All(blocks, block =>
            Assert.True(
                samples.Exists(sample => sample.Contains(block, StringComparison.Ordinal)),
                $"No sample has this code:\n{block}"
            )
        );
    }

    private static string Flat(string code) =>
        string.Join('\n', code.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries));
}
