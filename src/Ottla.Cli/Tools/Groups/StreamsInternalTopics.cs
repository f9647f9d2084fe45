using System.Text.RegularExpressions;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Groups;

/// <summary>
/// Decides which topics a Kafka Streams application created for itself, and so which ones a tool may delete.
/// </summary>
internal static partial class StreamsInternalTopics
{
    /// <summary>
    /// The topic has a name that Kafka Streams generates for this application. An input topic can have such a name too.
    /// </summary>
    public static bool HasInternalName(string topic, string applicationId) =>
        topic.StartsWith($"{applicationId}-", StringComparison.Ordinal) && InternalSuffix().IsMatch(topic);

    /// <summary>
    /// The topics that `--delete-all-internal-topics` deletes. An input topic that also serves as a changelog is kept.
    /// </summary>
    public static IReadOnlyList<string> Deletable(StreamsGroupDescription group, CliContext context)
    {
        var deletable = new List<string>();
        foreach (var topic in group.InternalTopics.Except(group.SourceTopics))
        {
            if (HasInternalName(topic, group.Id))
                deletable.Add(topic);
            else
                context.ReportFailure(
                    $"The internal topic '{topic}' is not inferred as internal "
                        + $"and thus will not be deleted with the group '{group.Id}'."
                );
        }

        return deletable;
    }

    [GeneratedRegex(
        "-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-[0-9]+-topic)$"
    )]
    private static partial Regex InternalSuffix();
}
