using Ottla.Diagnosis;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;

namespace Ottla.Console.Groups;

/// <summary>The record that has waited longest for a group, by its timestamp.</summary>
internal sealed record OldestRecord(string Topic, int Partition, long Offset, long WaitingMs);

/// <param name="At">The Unix time in milliseconds.</param>
internal sealed record MemberEventRow(long At, string Client, string Host, string Action, string Reason);

/// <summary>What the latest diagnosis, a run of the `ottla doctor` checks, knows about a group.</summary>
/// <param name="Oldest">Null if nothing waits, or if the user may not read the topic.</param>
/// <param name="Events">The latest joins and departures, the newest first.</param>
internal sealed record GroupStatus(OldestRecord? Oldest, MemberEventRow[] Events, string[] AssignedTopics)
{
    private const int EventsMax = 20;

    /// <summary>Whether offsets were committed recently, and not by a member that has just left.</summary>
    public bool CommitsWithoutMembers { get; private init; }

    public static GroupStatus Of(string id, DiagnosisResult? result)
    {
        if (result?.Snapshot is not { } cluster || !cluster.Groups.TryGetValue(id, out var group))
            return new GroupStatus(Oldest: null, Events: [], AssignedTopics: []);

        OldestRecord? oldest = null;
        var longest = PartitionLag.Of(group, cluster).MaxBy(lag => lag.NextRecordAgeMs);
        if (longest is { NextRecordAgeMs: { } waitingMs, NextRecord.Offset: { } offset })
            oldest = new OldestRecord(longest.Partition.Topic, longest.Partition.Partition, offset, waitingMs);

        var events = group
            .MembershipEvents.Reverse()
            .Take(EventsMax)
            .Select(change => new MemberEventRow(
                cluster.NowMs - change.AgoMs,
                change.ClientId,
                change.Host,
                Phrases.Action(change.Change),
                change.Reason
            ));
        var assigned = group
            .Members.SelectMany(member => member.Assignment)
            .Select(partition => partition.Topic)
            .Distinct();
        var lastEventAgoMs = group.MembershipEvents is [.., var last] ? last.AgoMs : long.MaxValue;
        var recentMs = Math.Min(PartitionLag.LateMsMin, lastEventAgoMs);
        var hasRecentCommit = group.Activity?.Offsets.Any(offset => offset.CommittedAgoMs < recentMs) == true;
        return new GroupStatus(oldest, [.. events], [.. assigned.Where(cluster.Metadata.Topics.ContainsKey)])
        {
            CommitsWithoutMembers = hasRecentCommit && !group.HasMembers,
        };
    }
}
