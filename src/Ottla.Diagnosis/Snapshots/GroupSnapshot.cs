using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Snapshots;

/// <summary>A consumer, with the topics that it subscribes to.</summary>
internal sealed record MemberSnapshot(GroupMemberDescription Description, IReadOnlyList<string> Topics)
{
    public IReadOnlyList<TopicPartition> Assignment => Description.Assignment;

    public string Name => Phrases.ClientAt(Description.ClientId, Description.Host);
}

/// <summary>What a diagnosis has read about one group, apart from its offsets.</summary>
internal sealed class GroupSnapshot(GroupListing listing, int coordinator)
{
    public string Id => listing.Id;

    public int Coordinator => coordinator;

    public string State { get; set; } = listing.State;

    public bool HasMembers => State is not (GroupDescription.Empty or GroupDescription.Dead);

    public bool IsShareGroup => HasType("share");

    /// <summary>The console consumer makes up a group for each run, and does not commit its offsets.</summary>
    public bool IsConsoleConsumerGroup => Id.StartsWith("console-consumer-", StringComparison.Ordinal);

    /// <summary>Only consumer groups are described, so this is empty for share, Streams and Connect groups.</summary>
    public IReadOnlyList<MemberSnapshot> Members { get; set; } = [];

    public string Assignor { get; set; } = "";

    /// <summary>The lag of a share group, by topic.</summary>
    public IReadOnlyDictionary<string, long> ShareLag { get; set; } = new Dictionary<string, long>();

    /// <summary>Null if the coordinator reports nothing, as on Apache Kafka.</summary>
    public GroupActivity? Activity { get; set; }

    /// <summary>The latest joins and departures, the oldest first.</summary>
    public IReadOnlyList<MemberEvent> MembershipEvents => Activity?.Events ?? [];

    public bool HasType(string type) => listing.Type.Equals(type, StringComparison.OrdinalIgnoreCase);
}
