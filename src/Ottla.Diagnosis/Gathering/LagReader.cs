using Ottla.Client.Admin;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Gathering;

/// <summary>
/// Finds out, for a diagnosis (`ottla doctor`), how long lagging groups have been behind, and which transactions block
/// them.
/// </summary>
/// <remarks>
/// A position is a partition with a group's committed offset. Its waiting record is the next record that the group
/// would consume, whose timestamp gives the lag as a time. A lookup fetches that record. The results go into the
/// cluster snapshot, and the scope lists a failed read as a skipped check.
/// </remarks>
/// <param name="previous">The snapshot of a recent run, whose lookups need not be repeated.</param>
internal sealed class LagReader(ReadScope scope, ClusterSnapshot? previous)
{
    private const string WaitingTimesCheckName = "the waiting times";

    /// <summary>Each lookup fetches a batch, so a run reads only this many partitions of a moving group.</summary>
    private const int LookupsPerGroupMax = 4;

    private const int LookupsMax = 2_000;
    private const int ConcurrentLookups = 8;
    private const int TransactionsMax = 200;

    private ClusterSnapshot Cluster => scope.Cluster;

    public Task ReadWaitingRecords() => LookUp(ChoosePositionsToLookUp());

    public Task ReadWaitingTimeTrends()
    {
        var positions = Cluster
            .Groups.Values.Where(HasBacklog)
            .SelectMany(group => Workload.Of(Cluster, group, PartitionLag.Of(group, Cluster)))
            .SelectMany(workload => workload.PositionsToTime)
            .Where(position => position.Offset < Cluster.Offsets.RangeOf(position.Partition)?.LastStable);
        return LookUp([.. positions.Distinct().Take(LookupsMax)]);
    }

    /// <summary>Reads the producers of the open transactions again, which shows whether they still write.</summary>
    public Task ResampleProducers(OffsetSample sample) =>
        scope.RunOptionalRead("open transactions", RequiredPermission.ReadTopics, () => FindBlockingProducers(sample));

    public Task LookUp(List<Position> positions) =>
        scope.RunOptionalRead($"{WaitingTimesCheckName} of some groups", RequiredPermission.ReadTopics, async () =>
        {
            var readable = await new TopicPermissions(scope).FilterAuthorized(
                positions.Select(position => position.Partition.Topic),
                AclOperation.Read,
                WaitingTimesCheckName
            );

            var records = new RecordReader(scope);
            var readablePositions = positions.Where(position => readable.Contains(position.Partition.Topic));
            foreach (var chunk in readablePositions.Chunk(ConcurrentLookups))
                await Task.WhenAll(chunk.Select(position => LookUpWaitingRecord(records, position)));
        });

    /// <summary>Finds the open transactions that hold a partition's last stable offset below its end offset.</summary>
    public Task ReadOpenTransactions() =>
        scope.RunOptionalRead("open transactions", RequiredPermission.ReadTopics, async () =>
        {
            var blockers = await FindBlockingProducers(Cluster.Offsets);
            var producerIds = blockers.Select(entry => entry.Producer.Id).Distinct().Take(TransactionsMax).ToHashSet();
            var (listings, gap) =
                producerIds.Count == 0
                    ? TransactionList.Empty
                    : await scope.Admin.Transactions.ListAvailable(
                        Cluster.Metadata,
                        producerIds: producerIds,
                        cancellation: scope.Deadline
                    );
            var transactions = await DescribeTransactions(listings);
            foreach (var (partition, producer) in blockers.Where(entry => producerIds.Contains(entry.Producer.Id)))
            {
                var transaction = transactions[producer.Id]
                    .FirstOrDefault(found => found.Partitions.Contains(partition));
                Cluster.OpenTransactions.Enqueue(new OpenTransaction(partition, producer, transaction, gap));
            }
        });

    private bool HasBacklog(GroupSnapshot group) =>
        Cluster.Offsets.Groups.TryGetValue(group.Id, out var sample)
        && sample.Committed.Any(entry => Cluster.EarlierOffsets?.RangeOf(entry.Key)?.End > entry.Value);

    private List<Position> ChoosePositionsToLookUp()
    {
        // The number of lookups is limited, so every group gets its first lookup before any gets its second.
        // Index is a position's rank within its group: groups A and B give the order A0, B0, A1, B1.
        var ranked = Cluster.Groups.Values.SelectMany(group => LongestWaitingPositionsOf(group).Index());
        var candidates = ranked.OrderBy(entry => entry.Index).Select(entry => entry.Item).Distinct();

        List<Position> positions = [];
        foreach (var position in candidates)
        {
            if (TryResolveWithoutFetch(position))
                continue;

            positions.Add(position);
            if (positions.Count == LookupsMax)
                break;
        }

        return positions;
    }

    /// <summary>The producers that hold back a last stable offset, with the longest idle first.</summary>
    private async Task<List<(TopicPartition Partition, ProducerDescription Producer)>> FindBlockingProducers(
        OffsetSample sample
    )
    {
        var blocked = Cluster
            .Offsets.Partitions.Where(entry => entry.Value.LastStable < entry.Value.End)
            .Select(entry => entry.Key)
            .ToList();

        // DescribeProducers requires Read on the topic.
        var readable = await new TopicPermissions(scope).FilterAuthorized(
            blocked.Select(partition => partition.Topic),
            AclOperation.Read,
            "the open transactions"
        );
        var byLeader = blocked
            .Where(partition => readable.Contains(partition.Topic))
            .GroupBy(partition => Cluster.LeaderOf(partition)!.Id);
        var responses = await Task.WhenAll(
            byLeader.Select(partitions =>
                scope.Admin.Transactions.AvailableProducers(partitions.Key, partitions, scope.Deadline)
            )
        );

        foreach (var (_, errors) in responses.Where(response => !response.Errors.IsEmpty))
            scope.SkipCheck("some open transactions", $"the leader cannot describe the producers of {errors}");

        var producers = responses.SelectMany(response => response.Producers).ToList();
        foreach (var producer in producers.Select(entry => entry.Producer))
        {
            if (producer.TransactionStart >= 0)
                sample.ProducerSequences[producer.Id] =
                    sample.ProducerSequences.GetValueOrDefault(producer.Id) + producer.LastSequence;
        }

        var blockers = producers.Where(HoldsBackLastStableOffset);
        return [.. blockers.OrderBy(entry => entry.Producer.LastTimestampMs)];
    }

    /// <summary>
    /// Whether the producer has the partition's oldest open transaction. <c>TransactionStart</c> is the first offset of
    /// its open transaction, or -1 if it has none.
    /// </summary>
    private bool HoldsBackLastStableOffset((TopicPartition Partition, ProducerDescription Producer) entry) =>
        entry.Producer.TransactionStart >= 0
        && entry.Producer.TransactionStart <= Cluster.Offsets.RangeOf(entry.Partition)?.LastStable;

    private async Task<ILookup<long, TransactionDescription>> DescribeTransactions(
        IReadOnlyList<TransactionListing> listed
    )
    {
        var admin = scope.Admin.Transactions;
        var described = await Task.WhenAll(listed.Select(listing => admin.Describe(listing.Id, scope.Deadline)));
        return described.ToLookup(transaction => transaction.ProducerId);
    }

    /// <summary>Returns the positions at which the group has most likely waited longest.</summary>
    private IEnumerable<Position> LongestWaitingPositionsOf(GroupSnapshot group)
    {
        if (Cluster.Offsets.ShareGroups.TryGetValue(group.Id, out var shareOffsets))
        {
            return shareOffsets
                .Where(entry => entry.Value.Lag > 0 && Cluster.Offsets.Partitions.ContainsKey(entry.Key))
                .OrderByDescending(entry => entry.Value.Lag)
                .Take(LookupsPerGroupMax)
                .Select(entry => new Position(entry.Key, entry.Value.StartOffset));
        }

        var lags = PartitionLag.Of(group, Cluster).FindAll(lag => lag.Lag > 0);

        // Half of a group's lookups go to its largest lags.
        var largest = lags.OrderByDescending(lag => lag.Lag).Take(LookupsPerGroupMax / 2);
        // The other half go to the offsets that have not moved for the longest time. Two kinds come last, because they
        // are not expected to move: partitions that no member is assigned, and a lag of 1, which is often only a
        // transaction marker.
        var idlest = lags.OrderBy(lag => lag.Owner is null)
            .ThenBy(lag => lag.Lag == 1)
            .ThenByDescending(lag => lag.CommitHistory?.UnchangedMs)
            .ThenByDescending(lag => lag.Lag);

        // The limit per group does not apply to a group or topic that the user asked about.
        var requested = lags.Where(lag =>
            group.Id == Cluster.Options.Group || lag.Partition.Topic == Cluster.Options.Topic
        );

        // Only its record shows whether an offset that has not moved is late. Without a history, each topic gets a
        // lookup.
        var unmoved = idlest.Where(lag => lag.CommitHistory?.UnchangedMs >= PartitionLag.LateMsMin);
        var onePerTopic = unmoved
            .Concat(idlest.Where(lag => lag.CommitHistory is null))
            .DistinctBy(lag => lag.Partition.Topic);
        var chosen = largest.Union(idlest).Take(LookupsPerGroupMax).Union(requested).Union(onePerTopic).Union(unmoved);
        var unassigned = Cluster
            .UnassignedPositionsOf(group)
            .Where(position => position.Offset < Cluster.Offsets.RangeOf(position.Partition)?.End);
        return chosen.Select(lag => lag.Position).Union(unassigned.Take(LookupsPerGroupMax));
    }

    /// <summary>
    /// Returns true if no lookup is needed: either no stable record follows the position, or the previous run found the
    /// record, which is then copied to this snapshot.
    /// </summary>
    private bool TryResolveWithoutFetch(Position position)
    {
        if (position.Offset >= Cluster.Offsets.RangeOf(position.Partition)!.LastStable)
            return true;

        // If the topic was recreated since the previous run, the same offset holds a different record.
        var topic = position.Partition.Topic;
        var isSameTopic = previous?.Metadata.Topic(topic)?.Id == Cluster.Metadata.Topic(topic)?.Id;
        if (!isSameTopic)
            return false;

        if (previous?.WaitingRecords.GetValueOrDefault(position) is not { Offset: not null } known)
            return false;

        Cluster.WaitingRecords[position] = known;
        return true;
    }

    private async Task LookUpWaitingRecord(RecordReader records, Position position)
    {
        if (await records.FindNext(position) is { } next)
            Cluster.WaitingRecords[position] = next;
    }
}
