using Ottla.Backup.Format;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.State;
using Ottla.Configuration.Sources;
using Ottla.Protocol.Primitives;
using EffectiveConfig = Ottla.Configuration.Effective.EffectiveConfig;

namespace Ottla.Backup.Restoring;

/// <summary>Compares the restored topics' configs with the defaults of one of the destination's brokers.</summary>
internal static class DestinationDefaults
{
    public static async Task<IEnumerable<Note>> WarnOfShorterRetention(
        AdminClient admin,
        RestorePlan plan,
        CancellationToken cancellation
    )
    {
        var cluster = await admin.DescribeCluster(cancellation);
        var broker = new ConfigResource(ConfigResourceType.Broker, $"{cluster.Brokers.Keys.Min()}");
        var described = (await admin.DescribeConfigs([broker], cancellation))[0];
        if (described.Error != ErrorCode.None)
        {
            var message =
                $"This cluster's defaults for retention cannot be read ({described.Error.ProtocolName()}), and may "
                + "keep less than the restored topics' configs. If a tool such as Terraform manages the configs, "
                + "add the retention and cleanup configs to its files before it runs.";
            return [new Note(Note.Unchecked, message)];
        }

        var values = described
            .Entries.Where(entry => entry.Value is not null)
            .Select(entry => (entry.Name, entry.Value!));
        var warnings = new RetentionWarnings(new EffectiveConfig(StaticConfig.Of(values)));
        var topics = plan.Topics.Select(topic => (topic.Name, topic.Saved.Configs));
        return warnings.For(topics).Select(warning => new Note(Note.Retention, warning));
    }
}
