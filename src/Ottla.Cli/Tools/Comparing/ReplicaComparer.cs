using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Log.Compaction;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Comparing;

/// <summary>
/// Checks whether a follower of a compacted partition has the same latest value for each key as its leader. Producers
/// may write and both replicas may compact during the check.
/// </summary>
/// <param name="hasRetention">
/// Whether cleanup.policy includes delete. Each replica then deletes old segments at a different time, so only the
/// offsets that both replicas still have are compared.
/// </param>
internal sealed class ReplicaComparer(
    CommittedReplicaReader leader,
    CommittedReplicaReader follower,
    bool hasRetention,
    int keysMax,
    CliContext context
)
{
    private const int CatchUpChecksMax = 100;

    private static readonly TimeSpan _catchUpPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns a description of the difference, or null if the replicas are equal.</summary>
    /// <remarks>
    /// A tombstone that expires during a read looks like a difference, so a difference is reported only if a second
    /// comparison also finds one.
    /// </remarks>
    /// <exception cref="BrokerException">One of them cannot be read.</exception>
    public async Task<string?> FindDifference()
    {
        var firstDifference = await Compare();
        if (firstDifference is null)
            return null;
        return await Compare();
    }

    private async Task<string?> Compare()
    {
        // A replica that has reached the other's high watermark but has a lower last stable offset sees a transaction
        // as open that the other has ended. Check both directions.
        var leaderOffsets = await leader.GetOffsets(context.Cancelled);
        var followerOffsets = await WaitForHighWatermark(follower, leaderOffsets.HighWatermark);
        if (followerOffsets.LastStable < leaderOffsets.LastStable)
            return OpenTransaction(follower, followerOffsets);
        var laterLeaderOffsets = await WaitForHighWatermark(leader, followerOffsets.HighWatermark);
        if (laterLeaderOffsets.LastStable < followerOffsets.LastStable)
            return OpenTransaction(leader, laterLeaderOffsets);

        return await CompareLatestValues(leaderOffsets, followerOffsets);
    }

    /// <summary>
    /// Reads both replicas and compares hashes of their values. Each pass holds at most keysMax keys in memory, so a
    /// partition with more keys is read several times.
    /// </summary>
    private async Task<string?> CompareLatestValues(ReplicaOffsets leaderOffsets, ReplicaOffsets followerOffsets)
    {
        var commonStart = hasRetention ? Offset.Max(leaderOffsets.Start, followerOffsets.Start) : Offset.Zero;
        var hash = new KeyHash((ulong)context.Random.NextInt64(), (ulong)context.Random.NextInt64());
        var values = new LatestValueComparer(hash, leaderOffsets.LastStable, keysMax);
        do
        {
            await leader.Read(
                Offset.Max(commonStart, leaderOffsets.Start),
                record => values.Add(record, isLeader: true),
                context.Cancelled
            );
            await follower.Read(
                Offset.Max(commonStart, followerOffsets.Start),
                record => values.Add(record, isLeader: false),
                context.Cancelled
            );
        } while (!values.EndPassAndCheckIfDone());

        var found = values.Differences;
        if (found.ExampleOffset is not { } example)
            return null;

        return $"Keys only on broker {leader.Broker}: {found.OnlyOnLeader}, only on broker {follower.Broker}: {found.OnlyOnFollower}, "
            + $"with different values: {found.DifferentValues}. One of them is at offset {example}.";
    }

    private async Task<ReplicaOffsets> WaitForHighWatermark(CommittedReplicaReader replica, Offset highWatermark)
    {
        for (var checks = 0; checks < CatchUpChecksMax; checks++)
        {
            var offsets = await replica.GetOffsets(context.Cancelled);
            if (offsets.HighWatermark >= highWatermark)
                return offsets;
            await Task.Delay(_catchUpPause, context.Time, context.Cancelled);
        }

        throw new BrokerException(
            ErrorCode.RequestTimedOut,
            $"Broker {replica.Broker} has not reached offset {highWatermark}."
        );
    }

    private static string OpenTransaction(CommittedReplicaReader replica, ReplicaOffsets offsets) =>
        $"The transaction at offset {offsets.LastStable} is open only on broker {replica.Broker}.";
}
