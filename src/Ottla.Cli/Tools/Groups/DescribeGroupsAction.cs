using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Groups;

/// <summary>`consumer-groups --describe` prints a group's offsets, members or state.</summary>
internal sealed class DescribeGroupsAction(
    ConsumerGroupsOptions options,
    AdminClient admin,
    ParsedOptions parsed,
    CliContext context
)
{
    private const string MissingValue = "-";
    private const long LatestTimestamp = -1;

    private readonly bool _verbose = parsed.Has(options.Verbose);

    /// <exception cref="BrokerException">A group does not exist or cannot be described.</exception>
    public async Task Print(IReadOnlyList<string> groups)
    {
        foreach (var id in groups)
        {
            var group = await admin.Groups.Describe(id, context.Cancelled);
            if (parsed.Has(options.Members))
                PrintMembers(group);
            else if (parsed.Has(options.State))
                PrintState(group);
            else
                await PrintOffsets(group);
        }
    }

    private async Task PrintOffsets(GroupDescription group)
    {
        var committed = await admin.Groups.Offsets(group.Id, context.Cancelled);
        var ownerByPartition = FindOwners(group);

        // Assigned partitions are listed first, and then those that only have a committed offset.
        var unassigned = committed
            .Keys.Where(p => !ownerByPartition.ContainsKey(p))
            .OrderBy(p => p.Topic, StringComparer.Ordinal)
            .ThenBy(p => p.Partition);
        var partitions = ownerByPartition.Keys.Concat(unassigned).ToList();
        var endOffsets = await admin.ListAvailableOffsets(
            partitions.ToDictionary(p => p, _ => LatestTimestamp),
            cancellation: context.Cancelled
        );
        WarnIfEmptyOrRebalancing(group);
        var idleMembers = group.Members.Where(m => m.Assignment.Count == 0).ToList();
        if (partitions.Count + idleMembers.Count == 0)
            return;
        var table = CreateOffsetTable();
        foreach (var p in partitions)
            AddOffsetRow(table, group.Id, p, committed, endOffsets[p], ownerByPartition.GetValueOrDefault(p));
        foreach (var member in idleMembers)
        {
            // A member without partitions has no topic, partition, current offset, end offset or lag, and no leader
            // epoch for --verbose.
            var missingCells = Enumerable.Repeat(MissingValue, _verbose ? 6 : 5);
            table.Add([group.Id, .. missingCells, member.Id, member.Host, member.ClientId]);
        }

        context.Out.WriteLine();
        table.Write(context);
    }

    private static Dictionary<TopicPartition, GroupMemberDescription> FindOwners(GroupDescription group)
    {
        var ownerByPartition = new Dictionary<TopicPartition, GroupMemberDescription>();
        foreach (var owner in group.Members)
        {
            foreach (var partition in owner.Assignment)
                ownerByPartition.TryAdd(partition, owner);
        }

        return ownerByPartition;
    }

    private Table CreateOffsetTable()
    {
        (string, int)[] leadingColumns = _verbose
            ? [("GROUP", 15), ("TOPIC", 15), ("PARTITION", 10), ("LEADER-EPOCH", 15)]
            : [("GROUP", 15), ("TOPIC", 15), ("PARTITION", 10)];
        return new Table([
            .. leadingColumns,
            ("CURRENT-OFFSET", 15),
            ("LOG-END-OFFSET", 15),
            ("LAG", 15),
            ("CONSUMER-ID", 15),
            ("HOST", 15),
            ("CLIENT-ID", 15),
        ]);
    }

    /// <summary>
    /// Adds a partition's row. The leader epoch is shown only for unassigned partitions, because an assigned
    /// partition's offset keeps changing.
    /// </summary>
    private void AddOffsetRow(
        Table table,
        string group,
        TopicPartition partition,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> committed,
        FoundOffset end,
        GroupMemberDescription? member
    )
    {
        var hasCommitted = committed.TryGetValue(partition, out var committedOffset);
        var hasEndOffset = end.Error == ErrorCode.None && end.Offset.Value >= 0;
        var epoch =
            hasCommitted && member is null && committedOffset.LeaderEpoch.Value >= 0
                ? $"{committedOffset.LeaderEpoch.Value}"
                : MissingValue;
        string[] leadingColumns = _verbose
            ? [group, partition.Topic, $"{partition.Partition}", epoch]
            : [group, partition.Topic, $"{partition.Partition}"];
        var currentOffset = hasCommitted ? $"{committedOffset.Offset.Value}" : MissingValue;
        var endOffset = hasEndOffset ? $"{end.Offset.Value}" : MissingValue;
        var lag = hasCommitted && hasEndOffset ? $"{end.Offset.Value - committedOffset.Offset.Value}" : MissingValue;
        table.Add([
            .. leadingColumns,
            currentOffset,
            endOffset,
            lag,
            member?.Id ?? MissingValue,
            member?.Host ?? MissingValue,
            member?.ClientId ?? MissingValue,
        ]);
    }

    private void PrintMembers(GroupDescription group)
    {
        WarnIfEmptyOrRebalancing(group);
        var hasStaticMembers = group.Members.Any(m => m.InstanceId is not null);
        var columns = new List<(string, int)> { ("GROUP", 15), ("CONSUMER-ID", 15) };
        if (hasStaticMembers)
            columns.Add(("GROUP-INSTANCE-ID", 17));
        columns.AddRange([("HOST", 15), ("CLIENT-ID", 15), ("#PARTITIONS", 15)]);
        if (_verbose)
            columns.AddRange([
                ("CURRENT-EPOCH", 15),
                ("CURRENT-ASSIGNMENT", 20),
                ("TARGET-EPOCH", 15),
                ("TARGET-ASSIGNMENT", 20),
            ]);
        var table = new Table([.. columns]);
        foreach (var member in group.Members.OrderByDescending(m => m.Assignment.Count))
        {
            var row = new List<string> { group.Id, member.Id };
            if (hasStaticMembers)
                row.Add(member.InstanceId ?? MissingValue);
            row.AddRange([member.Host, member.ClientId, $"{member.Assignment.Count}"]);
            if (_verbose)
                row.AddRange(VerboseMemberCells(member, group));

            table.Add([.. row]);
        }

        context.Out.WriteLine();
        table.Write(context);
    }

    private static string[] VerboseMemberCells(GroupMemberDescription member, GroupDescription group)
    {
        var currentEpoch = member.Epoch is { } epoch ? $"{epoch}" : MissingValue;
        var targetEpoch = member.Target is not null && group.TargetEpoch is { } target ? $"{target}" : MissingValue;
        return [currentEpoch, FormatAssignment(member.Assignment), targetEpoch, FormatAssignment(member.Target)];
    }

    private void PrintState(GroupDescription group)
    {
        WarnIfEmptyOrRebalancing(group);
        var columns = new List<(string, int)>
        {
            ("GROUP", 15),
            ("COORDINATOR (ID)", 25),
            ("ASSIGNMENT-STRATEGY", 20),
            ("STATE", 20),
        };
        if (_verbose)
            columns.AddRange([("GROUP-EPOCH", 15), ("TARGET-ASSIGNMENT-EPOCH", 25)]);
        columns.Add(("#MEMBERS", 15));
        var coordinator = group.Coordinator is { } node ? $"{node.Host}:{node.Port}  ({node.Id})" : MissingValue;
        var row = new List<string>
        {
            group.Id,
            coordinator,
            group.Assignor.Length > 0 ? group.Assignor : MissingValue,
            group.State,
        };
        if (_verbose)
            row.AddRange([
                group.GroupEpoch is { } epoch ? $"{epoch}" : MissingValue,
                group.TargetEpoch is { } target ? $"{target}" : MissingValue,
            ]);
        row.Add($"{group.Members.Count}");
        var table = new Table([.. columns]);
        table.Add([.. row]);
        context.Out.WriteLine();
        table.Write(context);
    }

    private void WarnIfEmptyOrRebalancing(GroupDescription group)
    {
        if (group.State == GroupDescription.Empty)
            context.Error.WriteLine($"\nConsumer group '{group.Id}' has no active members.");
        else if (group.State is "PreparingRebalance" or "CompletingRebalance" or "Assigning" or "Reconciling")
            context.Error.WriteLine($"\nWarning: Consumer group '{group.Id}' is rebalancing.");
    }

    /// <summary>Formats partitions as `orders:0,1;other:2`.</summary>
    private static string FormatAssignment(IReadOnlyList<TopicPartition>? partitions)
    {
        if (partitions is null || partitions.Count == 0)
            return MissingValue;
        var topics = partitions.GroupBy(p => p.Topic).OrderBy(t => t.Key, StringComparer.Ordinal);
        return string.Join(';', topics.Select(t => $"{t.Key}:{string.Join(',', t.Select(p => p.Partition).Order())}"));
    }
}
