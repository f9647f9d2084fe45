using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Rules.Clients;
using Ottla.Diagnosis.Snapshots;

namespace Ottla.Cli.Tests.Incidents;

/// <summary>
/// Each incident keeps the first client IDs that it sees as examples, so two incidents of one application can have
/// different ones.
/// </summary>
public sealed class ClientRulesTests
{
    [Fact]
    public void Both_kinds_of_short_connection_of_one_application_share_a_finding() =>
        Assert.Equal(
            ["client-new-connections"],
            RulesFor(
                Steady(IncidentKind.ShortConnection, "producer-1"),
                Steady(IncidentKind.ShortTopicConnection, "producer-2")
            )
        );

    [Fact]
    public void New_producers_that_two_brokers_see_share_a_finding() =>
        Assert.Equal(
            ["client-new-producers"],
            RulesFor(Steady(IncidentKind.NewProducer, "producer-1"), Steady(IncidentKind.NewProducer, "producer-2"))
        );

    [Fact]
    public void The_connections_of_new_producers_get_no_finding_of_their_own() =>
        Assert.Equal(
            ["client-new-producers"],
            RulesFor(
                Steady(IncidentKind.NewProducer, "producer-1"),
                Steady(IncidentKind.ShortTopicConnection, "producer-4")
            )
        );

    [Fact]
    public void Two_applications_get_separate_findings() =>
        Assert.Equal(
            ["client-new-producers", "client-new-connections", "client-new-connections"],
            RulesFor(
                Steady(IncidentKind.NewProducer, "shop-1"),
                Steady(IncidentKind.ShortTopicConnection, "billing-1"),
                Steady(IncidentKind.ShortTopicConnection, "shipping-1")
            )
        );

    /// <summary>An incident that has occurred ten times a second for a minute.</summary>
    private static ClientIncident Steady(IncidentKind kind, string clientId) =>
        new(new IncidentCause(kind, "PLAINTEXT"), "User:ANONYMOUS", "127.0.0.1", [clientId])
        {
            Count = 600,
            ActiveSeconds = 60,
            DurationMs = 60_000,
            UninterruptedMs = 60_000,
            RecentGapMs = 1_000,
        };

    /// <summary>Returns the rule of each finding, when each incident comes from another broker.</summary>
    private static List<string> RulesFor(params ClientIncident[] incidents)
    {
        var cluster = new ClusterSnapshot(
            new DiagnosisOptions(new Commands("host:1")),
            ClusterMetadata.Empty,
            nowMs: 0
        );
        foreach (var (id, incident) in incidents.Index())
        {
            cluster.Brokers[id] = new BrokerSnapshot(new BrokerNode(id, "host", Port: 1, Rack: null))
            {
                Activity = new ActivityReport([incident], Groups: [], UncleanableLogs: [], Traffic: []),
            };
        }

        var findings = new List<Finding>();
        new ClientRules(cluster).AddTo(findings);
        return findings.ConvertAll(finding => finding.Rule);
    }
}
