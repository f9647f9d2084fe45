using Microsoft.AspNetCore.Http;
using Ottla.Console.Clusters;
using Ottla.Console.Http;

namespace Ottla.Console.Groups;

/// <param name="Partitions">Empty if the brokers do not report backlogs.</param>
/// <param name="DeadLetterTopic">Null if the group has none.</param>
/// <param name="DeadLetterProblem">Why that topic cannot be used.</param>
internal sealed record QueueAnswer(QueueRow[] Partitions, string? DeadLetterTopic, string? DeadLetterProblem);

/// <summary>What only a share group has: records in flight, and dead letters.</summary>
internal sealed class QueuesApi(ConsoleCluster cluster, ShareBacklogs backlogs)
{
    /// <summary>Keeps one request short. The next one continues where it ended.</summary>
    private const int RedriveMax = 10_000;

    public async Task<QueueAnswer> Describe(HttpRequest request, CancellationToken cancellation)
    {
        var id = request.Text("id");
        var rows = await backlogs.Of(id, cancellation).ConfigureAwait(false);
        var topic = await cluster.Admin.DeadLetters.Describe(id, cancellation).ConfigureAwait(false);
        return new(rows, topic?.Name, topic?.Problem);
    }

    public async Task<string> Redrive(NameRequest group, CancellationToken cancellation)
    {
        var result = await cluster.Admin.DeadLetters.Redrive(group.Name, new() { MaxRecords = RedriveMax }, cancellation).ConfigureAwait(false);
        return $"Sent {(result.Sent == 1 ? "1 dead letter" : $"{result.Sent} dead letters")} of group {group.Name} back to the queue."
            + (result.Skipped > 0 ? $" {result.Skipped} could not be sent back, such as {result.SkipReasons[0]}." : "")
            + (result.Sent + result.Skipped >= RedriveMax ? " Repeat this to send more." : "");
    }
}
