using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.ClusterCopy.Importing;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Importing;

/// <summary>
/// Handles the import requests that a tool sends to a partition leader, for example to restore a backup. It responds
/// once the result is replicated, and so would survive the loss of this leader. Any thread.
/// </summary>
/// <remarks>
/// <para>
/// An import appends batches from another cluster or from a backup at their original offsets. Clients cannot write to
/// the topic until the import has ended. Each request is one step, with one chunk of work per partition:
/// </para>
/// <list type="number">
/// <item>The tool appends batches, in as many requests as it needs.</item>
/// <item>
/// The tool seals the import through a topic config, so that no more batches are accepted. It then has each leader
/// confirm the seal, and optionally abort the partition's open transactions.
/// </item>
/// <item>The tool ends the import in the topic's config, and confirms that each leader accepts normal writes.</item>
/// </list>
/// </remarks>
internal sealed class ImportService(PartitionFinder finder, Func<Task<ErrorCode>> storeLogStarts, TimeProvider time)
{
    public async Task<byte[]> Serve(ReadOnlyMemory<byte> message, RequestContext context)
    {
        // Move to the thread pool. Checksums and writes of several megabytes would delay the other sockets of the
        // polling thread.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var request = ImportRequest.Read(message);
        using var deadline = CommitDeadline.Of(request.TimeoutMs, time, context.RequestAborted);
        // This step writes the broker's log start offsets to disk. It has no chunks, and a single result.
        if (request.Step == ImportStep.PersistLogStartOffsets)
        {
            var error = await deadline.AwaitOrTimeOut(storeLogStarts()).ConfigureAwait(false);
            return ImportResult.Write([new ImportResult(error)]);
        }

        var results = await Task.WhenAll(request.Chunks.Select(chunk => RunStepOnPartition(request, chunk, deadline)))
            .ConfigureAwait(false);
        return ImportResult.Write(results);
    }

    /// <summary>Runs the request's step on one partition, and waits until its effect is replicated.</summary>
    private async Task<ImportResult> RunStepOnPartition(
        ImportRequest request,
        ImportChunk chunk,
        CommitDeadline deadline
    )
    {
        var (topic, number) = chunk.Partition;
        if (finder.Find(topic, number) is not { } partition)
            return new(finder.GetNotHostedError(topic, number));
        if (request.Step == ImportStep.ConfirmWritable)
            return ConfirmWritable(partition);

        await partition.WriteMonitor.SwitchToDiskThreadIfSlow().ConfigureAwait(false);

        // The owner identifies the restore or mirror, and must match the topic's config.
        var import = new PartitionImport(partition, request.Owner, time);
        var result = AppendOrConfirmSeal(import, request.Step, chunk, out var committed);
        if (result.Error != ErrorCode.None)
            return result;

        var error = await deadline.AwaitOrTimeOut(committed).ConfigureAwait(false);

        // A retried request appends nothing, but the batches of the first attempt may not be replicated yet.
        if (error == ErrorCode.None)
            error = await deadline.AwaitOrTimeOut(partition.Leader.WhenCommitted(import.Epoch)).ConfigureAwait(false);

        // A seal is confirmed only if no follower has a longer log, with batches of an earlier leader. A follower
        // truncates those before it fetches, so wait for a leadership check, which needs a new fetch from each.
        if (error == ErrorCode.None && request.Step != ImportStep.Append)
            error = await deadline
                .AwaitOrTimeOut(partition.Leader.LeadershipChecks.Confirm(import.Epoch))
                .ConfigureAwait(false);

        // Adopt the source's log start offset. This comes after the commit, because the start cannot pass the high
        // watermark.
        if (error == ErrorCode.None && chunk.Start > Offset.Zero)
            error = await deadline.AwaitOrTimeOut(import.AdvanceLogStartOffset(chunk.Start)).ConfigureAwait(false);
        if (error != ErrorCode.None)
            return new(error);

        var logStart = Offset.Max(result.Position.Start, chunk.Start);
        return result with { Position = result.Position with { Start = logStart } };
    }

    private static ImportResult ConfirmWritable(Partition partition)
    {
        // A retriable error, until this leader has applied the metadata change that ends the import.
        if (partition.Topic.Policy.Import.IsImporting)
            return new(ErrorCode.LeaderNotAvailable);
        return new(partition.CheckLeader(LeaderEpoch.None));
    }

    private static ImportResult AppendOrConfirmSeal(
        PartitionImport import,
        ImportStep step,
        ImportChunk chunk,
        out Task<ErrorCode> committed
    )
    {
        if (step == ImportStep.Append)
            return import.Append(chunk, sourceEpoch: LeaderEpoch.None, out committed);

        var abortsOpenTransactions = step == ImportStep.AbortOpenTransactions;
        return import.FinishSealedImport(abortsOpenTransactions, out committed);
    }
}
