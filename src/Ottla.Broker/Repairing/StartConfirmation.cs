using Ottla.Broker.Replication;
using Ottla.Log.Directories;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Repairing;

/// <summary>Lets the other replicas decide on a log start offset that this replica's own files do not confirm.</summary>
/// <remarks>The partition is served meanwhile, so a replica that never returns blocks nothing.</remarks>
internal sealed class StartConfirmation(Donors donors) : IRepair
{
    public bool IsNeeded(Partition partition) => partition.Log?.State.IsStartUnconfirmed == true;

    public IEnumerable<string> Describe(Partition partition, string? obstacle) => [];

    public async Task<RepairResult> Run(Partition partition, HostedLog hosted, EventLoop disk)
    {
        var log = hosted.Log;
        var others = await Task.WhenAll(donors.Of(partition).Select(broker => donors.Bounds(partition, broker))).ConfigureAwait(false);

        // An empty replica starts at 0 without having any of the records.
        var starts = others.Where(other => other.Error == ErrorCode.None && other.End > other.Start).Select(other => other.Start.Value);
        var lowest = starts.DefaultIfEmpty(long.MaxValue).Min();
        if (lowest >= log.LogStartOffset.Value && others.Any(other => other.Error != ErrorCode.None))
            return new("a replica has not responded");

        try
        {
            await disk.Call(() => new StartRepair(hosted, log.State).Settle(lowest)).ConfigureAwait(false);
            return RepairResult.Ended;
        }
        catch (IOException fault)
        {
            partition.Failed(log, fault, "restoring the log start offset");
            return new(fault.Message);
        }
    }
}
