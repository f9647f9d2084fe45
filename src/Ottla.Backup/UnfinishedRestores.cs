using Ottla.Client.Admin;
using Ottla.Configuration.Settings;

namespace Ottla.Backup;

/// <summary>
/// Finds the restores that are running or were interrupted in a cluster. Until a restore has finished, each of its
/// topics has a config with the restore's owner ID, which contains the ID of the backup.
/// </summary>
internal static class UnfinishedRestores
{
    private const int TopicsPerRequest = 2_000;

    /// <summary>Extracts the backup ID from an owner ID, which has the form `PREFIX:BACKUP:HASH`.</summary>
    public static string BackupIdOf(string owner) => owner.Split(':')[1];

    /// <summary>The restore owner IDs of all topics that this user may describe.</summary>
    public static async Task<HashSet<string>> ReadOwnerIds(AdminClient admin, CancellationToken cancellation)
    {
        var topics = (await admin.DescribeAll(cancellation)).Topics.Keys;
        HashSet<string> owners = [];
        var resources = topics.Select(topic => new ConfigResource(ConfigResourceType.Topic, topic));
        foreach (var chunk in resources.Chunk(TopicsPerRequest))
        {
            var described = await admin.DescribeConfigs(chunk, [ImportState.OwnerName], cancellation);
            var states = described
                .SelectMany(topic => topic.Entries)
                .Select(entry => new ImportState(entry.Value, IsSealed: false));
            owners.UnionWith(states.Where(state => state.IsRestoring).Select(state => state.Owner!));
        }

        return owners;
    }
}
