using Ottla.Client.Admin;
using Ottla.TestSupport.Tools;

namespace Ottla.Backup.Tests.Completeness;

/// <summary>Adds backups to one series, and restores the newest into an empty cluster.</summary>
internal sealed class BackupAndRestore(Source source) : CopyTool(source)
{
    private readonly List<SecuredCluster> _destinations = [];

    public override IReadOnlyList<AclOperation> GroupAndClusterRights =>
        [AclOperation.Describe, AclOperation.DescribeConfigs];

    public override bool IsRepeatable => true;

    public override Task RunEarlier() => RunUntilSuccess();

    public override async ValueTask DisposeAsync()
    {
        foreach (var destination in _destinations)
            await destination.DisposeAsync();
    }

    protected override Task<ToolRun> RunCommands() =>
        Store.Run(
            "backup",
            ["--bootstrap-server", Source.Cluster.Servers, "--command-config", SourceConfigPath, "--to", TestStore.Root]
        );

    protected override async Task<SecuredCluster> OpenCopy()
    {
        var destination = await SecuredCluster.Start();
        _destinations.Add(destination);
        TestStore.Succeeds(await RunAt(destination, "restore", "--from", TestStore.Root));
        return destination;
    }
}
