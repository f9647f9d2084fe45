using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;

namespace Ottla.Diagnosis.Rules.Clients;

/// <summary>
/// Summarizes the clients that run into the same problem, for the text of a finding of `ottla doctor`.
/// </summary>
/// <param name="incidents">
/// At least one. An incident is one broker's count of how often a user at one host had the problem, such as an error
/// code for a topic.
/// </param>
internal sealed class AffectedClients(ClientIncident[] incidents)
{
    private const string Anonymous = "User:ANONYMOUS";

    public ClientIncident Latest { get; } = incidents.MinBy(incident => incident.LastAgoMs)!;

    public IncidentCause Cause => Latest.Cause;

    public long Count => incidents.Sum(incident => incident.Count);

    /// <summary>In how many different seconds the most persistent incident occurred.</summary>
    public int ActiveSeconds => incidents.Max(incident => incident.ActiveSeconds);

    /// <summary>For example "billing (User:alice at 10.0.0.7)".</summary>
    public string Names =>
        NameList.Of(
            incidents.SelectMany(incident => incident.ClientIds, NameOf).Distinct().Order(StringComparer.Ordinal)
        );

    /// <summary>For example "120 times in 60 s, last 2 s ago".</summary>
    public string Frequency
    {
        get
        {
            var periodMs = incidents.Max(incident => incident.DurationMs + incident.LastAgoMs);
            return $"{Amounts.Count(Count, "time")} in {Duration(periodMs)}, last {Duration(Latest.LastAgoMs)} ago";
        }
    }

    /// <summary>For example "topic orders"; null if the problem concerns no resource.</summary>
    public string? Resource =>
        Cause.ResourceType switch
        {
            AclResourceType.Any => null,
            AclResourceType.Cluster => "the cluster",
            AclResourceType.TransactionalId => $"transactional ID {Cause.Resource}",
            var type => $"{type.ToString().ToLowerInvariant()} {Cause.Resource}",
        };

    /// <summary>
    /// What the finding is about: the topic, group or transaction, if there is one, and then the client IDs.
    /// </summary>
    public IEnumerable<Subject> Subjects
    {
        get
        {
            var ids = incidents.SelectMany(incident => incident.ClientIds).Where(id => id != "").Distinct();
            return ids.Select(id => new Subject(SubjectKind.Client, id)).Prepend(SubjectOf(Cause)).OfType<Subject>();
        }
    }

    public static Subject? SubjectOf(IncidentCause cause) =>
        cause.ResourceType switch
        {
            AclResourceType.Topic => Subject.Topic(cause.Resource),
            AclResourceType.Group => Subject.Group(cause.Resource),
            AclResourceType.TransactionalId => new Subject(SubjectKind.Transaction, cause.Resource),
            _ => null,
        };

    private static string NameOf(ClientIncident incident, string clientId)
    {
        var name = clientId == "" ? "a client" : clientId;
        return incident.Principal == Anonymous
            ? ClientAt(name, incident.Host)
            : $"{name} ({incident.Principal} at {incident.Host})";
    }
}
