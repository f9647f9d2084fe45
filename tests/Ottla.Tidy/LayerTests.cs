using System.Xml.Linq;

namespace Ottla.Tidy;

/// <summary>Projects reference only the lower layers that ARCHITECTURE.md allows them.</summary>
public sealed class LayerTests
{
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Ottla.Protocol.Generator"] = [],
        ["Ottla.Protocol"] = ["Ottla.Protocol.Generator"],
        ["Ottla.Runtime"] = ["Ottla.Protocol"],
        ["Ottla.Security"] = ["Ottla.Runtime"],
        ["Ottla.Network"] = ["Ottla.Security"],
        ["Ottla.Configuration"] = ["Ottla.Runtime"],
        ["Ottla.Log"] = ["Ottla.Configuration"],
        ["Ottla.Balancing"] = ["Ottla.Protocol"],
        ["Ottla.Metadata"] = ["Ottla.Log", "Ottla.Network", "Ottla.Balancing"],
        ["Ottla.Coordination"] = ["Ottla.Log"],
        ["Ottla.Schemas"] = ["Ottla.Network"],
        ["Ottla.Web"] = ["Ottla.Network", "Ottla.Configuration"],
        ["Ottla.Registry"] = ["Ottla.Schemas", "Ottla.Web"],
        ["Ottla.Tiering"] = ["Ottla.Metadata"],
        ["Ottla.CloudStores"] = ["Ottla.Tiering"],
        ["Ottla.Broker"] = ["Ottla.Coordination", "Ottla.Registry", "Ottla.Tiering", "Ottla.ClusterCopy"],
        ["Ottla.Client"] = ["Ottla.Network"],
        ["Ottla.Client.Analyzers"] = [],
        ["Ottla.Client.SchemaRegistry"] = ["Ottla.Client"],
        ["Ottla.Client.SchemaRegistry.Avro"] = ["Ottla.Client.SchemaRegistry"],
        ["Ottla.Client.SchemaRegistry.Json"] = ["Ottla.Client.SchemaRegistry"],
        ["Ottla.Client.SchemaRegistry.Protobuf"] = ["Ottla.Client.SchemaRegistry"],
        ["Ottla.ClusterCopy"] = ["Ottla.Client", "Ottla.Configuration", "Ottla.Schemas"],
        ["Ottla.Balancing.Admin"] = ["Ottla.Balancing", "Ottla.Client", "Ottla.Configuration"],
        ["Ottla.Diagnosis"] = ["Ottla.Balancing.Admin", "Ottla.ClusterCopy"],
        ["Ottla.Backup"] = ["Ottla.ClusterCopy", "Ottla.Tiering"],
        ["Ottla.RecordSets"] = ["Ottla.Client", "Ottla.Schemas"],
        ["Ottla.Cli"] = ["Ottla.Backup", "Ottla.Diagnosis", "Ottla.RecordSets"],
        ["Ottla.Console"] = ["Ottla.Diagnosis", "Ottla.RecordSets", "Ottla.Web"],
        ["Ottla.Testing"] = ["Ottla.Backup", "Ottla.Broker"],
        ["Ottla.Testing.WebConsole"] = ["Ottla.Testing", "Ottla.Console"],
        ["Ottla.Extensions.Hosting"] = ["Ottla.Client"],
        ["Ottla.Aspire.Hosting"] = [],
        ["Ottla"] = ["Ottla.Broker", "Ottla.Cli", "Ottla.Console", "Ottla.CloudStores"],
    };

    public static TheoryData<string> Projects => [.. Allowed.Keys];

    [Fact]
    public void Every_project_has_a_list_of_allowed_references()
    {
        var projects = Directory
            .EnumerateDirectories(Path.Combine(Repository.Root, "src"))
            .Select(Path.GetFileName)
            .Order();
        Assert.Equal(Allowed.Keys.Order(), projects);
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_references_only_allowed_projects(string projectName)
    {
        var project = XDocument.Load(Path.Combine(Repository.Root, "src", projectName, projectName + ".csproj"));
        var references = project
            .Descendants("ProjectReference")
            .Select(r => Path.GetFileNameWithoutExtension(r.Attribute("Include")!.Value));
        AssertNoDependency(
            references.Except(Allowed[projectName]).Select(other => $"{projectName} references {other}")
        );
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_imports_only_namespaces_of_its_dependencies(string projectName)
    {
        var visible = TransitiveDependencies(projectName);
        var forbidden = Allowed
            .Keys.Where(other =>
                other != projectName
                && !visible.Contains(other)
                && !projectName.StartsWith(other + ".")
                && other != "Ottla"
            )
            .ToList();
        var violations =
            from path in Repository.Sources
            where path.StartsWith($"src/{projectName}/")
            from other in forbidden
            let text = Repository.Read(path)
            where text.Contains($"using {other}.") || text.Contains($"using {other};")
            select $"{path} uses {other}";
        AssertNoDependency(violations);
    }

    /// <summary>Elsewhere, `public` means that another project uses a type or member.</summary>
    [Fact]
    public void Only_the_libraries_for_applications_share_their_internals_with_other_projects() =>
        Assert.Empty(
            from project in Allowed.Keys
            let folder = Path.Combine(Repository.Root, "src", project)
            where !File.Exists(Path.Combine(folder, "PublicAPI.Shipped.txt"))
            from friend in XDocument.Load(Path.Combine(folder, project + ".csproj")).Descendants("InternalsVisibleTo")
            where !friend.Attribute("Include")!.Value.EndsWith(".Tests")
            select $"{project}: {friend}"
        );

    [Fact]
    public void The_broker_uses_the_client_only_to_host_mirrors() =>
        AssertNoDependency(
            from path in Repository.Sources
            where path.StartsWith("src/Ottla.Broker/") && !path.EndsWith("/ImportFeature.cs")
            where Repository.Read(path).Contains("Ottla.Client")
            select $"{path} uses Ottla.Client"
        );

    [Fact]
    public void Coordinators_use_no_connections() =>
        AssertNoDependency(
            from path in Repository.Sources
            where path.StartsWith("src/Ottla.Coordination/") && Repository.Read(path).Contains("Runtime.Network")
            select $"{path} uses Ottla.Runtime.Network"
        );

    [Fact]
    public void Only_the_platform_calls_the_operating_system()
    {
        var violations =
            from path in Repository.Sources
            where
                path.StartsWith("src/")
                && !path.StartsWith("src/Ottla.Runtime/Platform/")
                && !path.StartsWith("src/Ottla.Protocol/Codecs/")
            let text = Repository.Read(path)
            where text.Contains("[LibraryImport") || text.Contains("[DllImport")
            select path;
        Assert.Empty(violations);
    }

    private static HashSet<string> TransitiveDependencies(string projectName)
    {
        var all = new HashSet<string>();
        var next = new Stack<string>(Allowed[projectName]);
        while (next.TryPop(out var name))
        {
            if (!all.Add(name))
                continue;
            foreach (var dependency in Allowed[name])
                next.Push(dependency);
        }

        return all;
    }

    private static void AssertNoDependency(IEnumerable<string> forbidden)
    {
        var lines = string.Join('\n', forbidden);
        Assert.True(
            lines.Length == 0,
            $"{lines}\nMove this code to a higher layer, or pass it an interface. ARCHITECTURE.md lists the layers."
        );
    }
}
