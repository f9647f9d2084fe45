using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;

namespace Ottla.Diagnosis.Rules;

/// <summary>The check of `ottla doctor` for long-running transactions, which block read_committed consumers.</summary>
/// <remarks>
/// An <see cref="OpenTransaction"/> is reported by a partition's leader. Its `AtCoordinator` is the coordinator's
/// description, or null if no coordinator lists it. In that case, the offsets are read again a few seconds later (the
/// second sample), to confirm that the last stable offset has not moved.
/// </remarks>
internal sealed class TransactionRules(ClusterSnapshot cluster)
{
    /// <summary>
    /// Above the default transaction.timeout.ms, after which the coordinator aborts a transaction itself.
    /// </summary>
    private const int OpenMsMin = 65_000;

    public bool NeedSecondSample => cluster.OpenTransactions.Any(open => open.AtCoordinator is null && IsOld(open));

    public IEnumerable<Finding> Find() =>
        cluster
            .OpenTransactions.Where(open => IsOld(open) && IsConfirmed(open))
            .GroupBy(open => open.Producer.Id)
            .Select(ofProducer => OpenTransactionFinding([.. ofProducer]));

    private long AgeMsOf(OpenTransaction open) =>
        cluster.NowMs - (open.AtCoordinator?.StartMs ?? open.Producer.LastTimestampMs);

    private bool IsOld(OpenTransaction open) => AgeMsOf(open) >= OpenMsMin;

    /// <summary>
    /// A transaction that no coordinator lists may just have ended, so it must block in both samples.
    /// </summary>
    private bool IsConfirmed(OpenTransaction open) =>
        open.AtCoordinator is not null
        || cluster.EarlierOffsets?.RangeOf(open.Partition)?.LastStable
            == cluster.Offsets.RangeOf(open.Partition)?.LastStable;

    private Finding OpenTransactionFinding(OpenTransaction[] openPerPartition)
    {
        var first = openPerPartition[0];
        var start = first.Producer.TransactionStart;
        var partitions = openPerPartition.Select(open => open.Partition).ToList();
        var waiting = cluster
            .Offsets.Groups.Where(group => openPerPartition.Any(open => WaitsFor(group.Value, open)))
            .Select(group => group.Key)
            .Order(StringComparer.Ordinal)
            .ToList();
        var name = first.AtCoordinator is null
            ? $"a transaction of producer {first.Producer.Id}"
            : $"transaction {first.AtCoordinator.Id}";
        var finding = new Finding(
            Severity.Warning,
            "transaction-open",
            $"{name} has been open for {Duration(AgeMsOf(first))} and blocks {NameList.Of(partitions)}"
        )
        {
            Subjects = [.. Subject.TopicsOf(partitions), .. waiting.Select(Subject.Group)],
            Effect = Join(
                $"Consumers with read_committed get nothing from offset {start} of {first.Partition} on, "
                    + "and compaction stops there.",
                waiting.Count > 0 ? $"That holds up {Named("group", waiting)}." : null
            ),
        };
        if (first.AtCoordinator is not { } transaction)
        {
            return finding with
            {
                Cause =
                    "No coordinator lists it. Either it is hanging, "
                    + "or this user may not describe its transactional ID.",
                Remedy = "As an administrator, confirm that it hangs. Then abort it with ottla transactions abort.",
                Command = cluster.Commands.Of(
                    "transactions",
                    "find-hanging",
                    "--topic",
                    first.Partition.Topic,
                    "--max-transaction-timeout",
                    "1"
                ),
            };
        }

        return finding with
        {
            Subjects = [new Subject(SubjectKind.Transaction, transaction.Id), .. finding.Subjects],
            Cause =
                $"Its state is {transaction.State}, and its producer has set "
                + $"transaction.timeout.ms={transaction.TimeoutMs}.",
            Remedy =
                "Let the producer commit, or restart it. "
                + "If it is gone, abort the transaction, which discards its records.",
            Command = cluster.Commands.Of(
                "transactions",
                "forceTerminateTransaction",
                "--transactionalId",
                transaction.Id
            ),
        };
    }

    /// <summary>
    /// Whether the group has consumed everything before the transaction. Its offset may be one lower, if the previous
    /// transaction's marker is there.
    /// </summary>
    private static bool WaitsFor(GroupSample group, OpenTransaction open)
    {
        if (!group.Committed.TryGetValue(open.Partition, out var committed))
            return false;

        var offsetsUntilTransaction = open.Producer.TransactionStart - committed;
        return offsetsUntilTransaction is 0 or 1;
    }
}
