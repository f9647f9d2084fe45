using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Schemas.Remote;

namespace Ottla.Diagnosis.Rules.Clients;

/// <summary>The check of `ottla doctor` for schemas that the built-in registry keeps refusing.</summary>
internal static class SchemaRules
{
    public static IEnumerable<Finding> Find(ClusterSnapshot cluster) =>
        new IncidentFilter(cluster)
            .FindPersistent(cluster.Brokers.Values.SelectMany(broker => broker.Activity?.SchemaRefusals ?? []))
            .GroupBy(refusal => refusal.Cause)
            .Select(same => RefusalFinding(cluster, new AffectedClients([.. same])));

    private static Finding RefusalFinding(ClusterSnapshot cluster, AffectedClients clients)
    {
        var subject = clients.Cause.Resource;
        var status = clients.Cause.Action;
        var topic = SubjectTopic.Of(subject);
        Subject[] topics = cluster.Metadata.Topic(topic) is null ? [] : [Subject.Topic(topic)];
        var summary = $"the schema registry keeps refusing a schema for subject {subject} from {clients.Names}";
        return new Finding(Severity.Warning, "schema-refused", summary)
        {
            Subjects = [new Subject(SubjectKind.Schema, subject), .. topics],
            Effect = $"A producer cannot write records with that schema. It has got HTTP {status} {clients.Frequency}.",
            Cause = $"The registry reports: {clients.Latest.Detail?.TrimEnd('.')}.",
            CauseKey = $"{status} {clients.ApplicationsKey}",
            Remedy = RemedyFor(status),
        };
    }

    private static string RemedyFor(string status) =>
        status switch
        {
            "403" => "If the user should have this right, add an ACL that allows it.",
            "404" => "The client only looks its schema up, as with auto.register.schemas=false. Register it first.",
            "409" => "Make the schema compatible, or return to the previous one. "
                + "A lower compatibility level would accept it, but can break the consumers.",
            _ => "Correct the schema or the subject's settings, as the cause says.",
        };
}
