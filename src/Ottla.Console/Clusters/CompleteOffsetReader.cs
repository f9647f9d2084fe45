using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Http;

namespace Ottla.Console.Clusters;

/// <summary>Looks up the offsets on which a change depends. It refuses the change if any is unavailable.</summary>
internal static class CompleteOffsetReader
{
    /// <param name="advice">A sentence that tells the user how to continue if a leader does not respond.</param>
    public static ResetTargets Create(ConsoleCluster cluster, string advice, CancellationToken cancellation) =>
        new(
            async (partitions, timestamp) =>
            {
                var timestamps = partitions.ToDictionary(partition => partition, _ => timestamp);
                var found = await cluster
                    .Admin.ListAvailableOffsets(timestamps, cancellation: cancellation)
                    .ConfigureAwait(false);
                var errors = new PartitionErrors();
                foreach (var (partition, result) in found)
                    errors.Add(partition, result.Error);
                if (!errors.IsEmpty)
                    throw Unavailable($"Cannot list the offsets of {errors}.", advice);
                return found.ToDictionary(entry => entry.Key, entry => entry.Value.Offset);
            }
        );

    public static RefusedException Unavailable(string problem, string advice) =>
        new($"{problem} Nothing was changed. {advice}", StatusCodes.Status503ServiceUnavailable);
}
