namespace Ottla.OlderKafka.Tests;

/// <summary>A release of Apache Kafka, and where its cluster keeps the metadata.</summary>
/// <param name="HasTopicIds">False runs the brokers with <c>inter.broker.protocol.version=2.7</c>.</param>
public sealed record ClusterKind(Version Release, bool UsesZooKeeper, bool HasTopicIds = true)
{
    public static readonly ClusterKind KRaft39 = new(new(3, 9), UsesZooKeeper: false);
    public static readonly ClusterKind ZooKeeper39 = new(new(3, 9), UsesZooKeeper: true);
    public static readonly ClusterKind WithoutTopicIds = ZooKeeper39 with { HasTopicIds = false };
    public static readonly ClusterKind ZooKeeper28 = new(new(2, 8), UsesZooKeeper: true);

    /// <summary>The environment variable that names the folder of the unpacked release.</summary>
    public string HomeVariable => $"OTTLA_KAFKA_{Release.Major}{Release.Minor}";

    public string? Home => Environment.GetEnvironmentVariable(HomeVariable) is { Length: > 0 } home ? home : null;

    public void SkipIfMissing() =>
        Assert.SkipWhen(Home is null, $"Set {HomeVariable} to the folder of Apache Kafka {Release}.");

    public bool Meets(Requirement requirement) =>
        Release >= Version.Parse(requirement.Release) && !(requirement.NeedsKRaft && UsesZooKeeper);
}

/// <summary>The first release of Kafka with a feature.</summary>
public sealed record Requirement(string Release, bool NeedsKRaft = false)
{
    public static Requirement Kafka(string release) => new(release);

    public static Requirement KRaft(string release) => new(release, NeedsKRaft: true);

    /// <summary>What a message must contain if the cluster is too old.</summary>
    public string Pattern => NeedsKRaft ? $"Kafka {Release} or later, in KRaft mode" : $"Kafka {Release}";
}
