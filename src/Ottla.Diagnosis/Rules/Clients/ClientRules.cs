using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Rules.Clients;

/// <summary>
/// The checks of `ottla doctor` for clients that brokers keep refusing or throttling, or that keep creating producers
/// or connections (churn).
/// </summary>
/// <remarks>
/// The input is incidents. An incident is an Ottla broker's count of one recurring event for one client, such as
/// MESSAGE_TOO_LARGE for a topic. Apache Kafka reports none. Only incidents that persist are reported, with one finding
/// per cause.
/// </remarks>
internal sealed class ClientRules(ClusterSnapshot cluster)
{
    /// <summary>
    /// An incident is reported once it has occurred in this many different seconds, so that a single mistyped command
    /// is not.
    /// </summary>
    private const int ActiveSecondsMin = 5;

    /// <summary>
    /// An incident has ended when it has not recurred for this long, or for three times its recent interval if that is
    /// longer.
    /// </summary>
    private const int QuietMsMin = 15_000;

    /// <summary>Errors that accompany elections and rebalances count only after this long without a pause.</summary>
    private const int TransientMsMax = 30_000;

    /// <summary>
    /// Many clients start at once in a deployment, so new producers and connections must keep coming for this long.
    /// </summary>
    private const int ChurnMsMin = 30_000;

    // Churn also requires a high rate: either short gaps between the events, or several events in each active second.
    private const int ChurnGapMsMax = 1_500;
    private const int ChurnPerSecondMin = 2;

    /// <summary>
    /// Connections that use no topic need a higher rate, because health checks and monitors also connect regularly.
    /// </summary>
    private const int ConnectionsWithoutTopicPerSecondMin = 5;

    private const int FindingsMax = 50;

    /// <summary>
    /// Adds the findings about clients to those of the other rules. If one of those already explains an error, as a
    /// full disk explains KAFKA_STORAGE_ERROR, the affected clients are added to that finding's effect instead.
    /// </summary>
    public void AddTo(List<Finding> findings)
    {
        var incidents = cluster
            .Brokers.Values.SelectMany(broker => broker.Activity?.Incidents ?? [])
            .Where(ShouldReport)
            .ToList();
        RemoveConnectionsOfNewProducers(incidents);

        var byCause = incidents
            .GroupBy(GroupingKeyOf)
            .Select(same => new AffectedClients([.. same]))
            .OrderByDescending(ConcernsRequestedTopicOrGroup)
            .ThenByDescending(clients => clients.ActiveSeconds)
            .ToList();
        foreach (var clients in byCause.Take(FindingsMax))
            AddOrExtendFinding(findings, clients);

        if (byCause.Count > FindingsMax)
            findings.Add(
                new Finding(
                    Severity.Warning,
                    "client-more",
                    $"clients keep running into {byCause.Count - FindingsMax} further problems, which are less frequent"
                )
            );
        if (byCause.Count == 0 && cluster.Brokers.Values.All(broker => broker.Activity is not null))
            findings.Add(Finding.Ok("clients", "no client keeps being refused or throttled"));
    }

    /// <summary>
    /// Each new producer also opens a connection, so the same client's connections need no finding of their own.
    /// </summary>
    private static void RemoveConnectionsOfNewProducers(List<ClientIncident> incidents)
    {
        var newProducers = incidents.FindAll(incident => incident.Cause.Kind == IncidentKind.NewProducer);
        incidents.RemoveAll(incident =>
            IsAboutConnections(incident) && newProducers.Exists(producer => IsSameClient(producer, incident))
        );
    }

    private static bool IsSameClient(ClientIncident first, ClientIncident second) =>
        first.Host == second.Host && ApplicationOf(first) == ApplicationOf(second);

    /// <summary>
    /// The client ID without its instance number. The IDs themselves are only the first few that a broker happened to
    /// see, so they can differ between two incidents of one application.
    /// </summary>
    private static string ApplicationOf(ClientIncident incident) => ClientIdPattern.Of(incident.ClientIds[0]);

    private bool ConcernsRequestedTopicOrGroup(AffectedClients clients) =>
        clients.Cause.Resource == cluster.Options.Topic || clients.Cause.Resource == cluster.Options.Group;

    private void AddOrExtendFinding(List<Finding> findings, AffectedClients clients)
    {
        var index = findings.FindIndex(finding => Explains(finding, clients.Cause));
        if (index < 0)
        {
            findings.Add(new IncidentFindingBuilder(cluster, clients).Create());
            return;
        }

        var effect = $"Brokers returned {clients.Cause.Error.ProtocolName()} to {clients.Names} {clients.Frequency}.";
        findings[index] = findings[index].WithEffect(effect, clients.Subjects);
    }

    /// <summary>
    /// Whether the incident counts short-lived connections that used a topic, short-lived connections that used none,
    /// or connections that are held open.
    /// </summary>
    private static bool IsAboutConnections(ClientIncident incident) =>
        incident.Cause.Kind
            is IncidentKind.ShortTopicConnection
                or IncidentKind.ShortConnection
                or IncidentKind.OpenConnection;

    /// <summary>
    /// Incidents with equal keys share one finding. Errors are combined across clients, denials per user, and
    /// connections per application.
    /// </summary>
    private static (IncidentCause Cause, string? UserOrClient) GroupingKeyOf(ClientIncident incident)
    {
        var cause = incident.Cause;

        // A fenced producer gets either code, depending on the request.
        if (cause.Error == ErrorCode.InvalidProducerEpoch)
            cause = cause with { Error = ErrorCode.ProducerFenced };
        // The action is the API's name. An error for a resource is the same problem, whichever API returned it.
        if (cause.Kind == IncidentKind.ErrorResponse)
            return (cause.Resource == "" ? cause : cause with { Action = "" }, null);
        if (cause.Kind == IncidentKind.Denial)
            return (cause, incident.Principal);
        // The three kinds of connection incident share a finding, so one kind stands for all of them in the key.
        if (IsAboutConnections(incident))
            return (cause with { Kind = IncidentKind.ShortConnection }, ApplicationOf(incident));
        // Anything else, such as a failed login, is grouped by user and by the broker's message or the application.
        return (cause, $"{incident.Principal} {incident.Detail ?? ApplicationOf(incident)}");
    }

    private static bool Explains(Finding finding, IncidentCause cause)
    {
        if (!finding.Explains.Contains(cause.Error))
            return false;
        if (cause.Error == ErrorCode.CoordinatorNotAvailable)
        {
            var coordinatorTopic =
                cause.ResourceType == AclResourceType.Group ? "__consumer_offsets" : "__transaction_state";
            return finding.Concerns(Subject.Topic(coordinatorTopic));
        }
        // A full disk refuses the writes of all its topics, and its finding names only the largest.
        var isDiskFinding =
            cause.Error == ErrorCode.KafkaStorageError && finding.Subjects is [{ Kind: SubjectKind.Broker }, ..];
        return isDiskFinding || (AffectedClients.SubjectOf(cause) is { } subject && finding.Concerns(subject));
    }

    private bool ShouldReport(ClientIncident incident)
    {
        // Ignore Ottla's web console. A page that is left open on a deleted topic keeps getting an error, which that
        // page already shows.
        if (incident.ClientIds is ["ottla-console"] && incident.Cause.Kind != IncidentKind.FailedLogin)
            return false;

        return incident.Cause.Kind switch
        {
            // A broker reports open connections only if a client holds many.
            IncidentKind.OpenConnection => true,
            IncidentKind.NewProducer or IncidentKind.ShortTopicConnection => IsChurning(incident),
            IncidentKind.ShortConnection => IsChurning(incident)
                && EventsPerActiveSecond(incident) >= ConnectionsWithoutTopicPerSecondMin,
            _ => IsPersistent(incident),
        };
    }

    /// <summary>Whether the client has been creating producers or connections at a high rate, and still is.</summary>
    private static bool IsChurning(ClientIncident incident)
    {
        var isFrequent = incident.RecentGapMs <= ChurnGapMsMax || EventsPerActiveSecond(incident) >= ChurnPerSecondMin;
        return IsOngoing(incident) && incident.UninterruptedMs >= ChurnMsMin && isFrequent;
    }

    /// <summary>Whether an error, a denial or a similar event has kept recurring for long enough to report.</summary>
    private bool IsPersistent(ClientIncident incident)
    {
        if (IsTransient(incident.Cause))
            return incident.LastAgoMs <= QuietMsMin && incident.UninterruptedMs >= TransientMsMax;

        return IsOngoing(incident) && incident.ActiveSeconds >= ActiveSecondsMin;
    }

    private static bool IsOngoing(ClientIncident incident) =>
        incident.LastAgoMs <= Math.Max(QuietMsMin, 3 * incident.RecentGapMs);

    private static double EventsPerActiveSecond(ClientIncident incident) =>
        incident.Count / (double)Math.Max(1, incident.ActiveSeconds);

    /// <summary>
    /// Whether the error is normal for a short time, during an election, a rebalance or the creation of a topic. This
    /// differs from retriable: a storage error is retriable but not normal, and UNKNOWN_MEMBER_ID is the reverse.
    /// </summary>
    private bool IsTransient(IncidentCause cause) =>
        cause.Error switch
        {
            // If the topic exists now, the client may only have used it before every broker knew it.
            ErrorCode.UnknownTopicOrPartition => cluster.Metadata.Topic(cause.Resource) is not null,
            // None marks an incident without an error code, such as throttling.
            ErrorCode.None or ErrorCode.NotEnoughReplicas or ErrorCode.KafkaStorageError or ErrorCode.CorruptMessage =>
                false,
            ErrorCode.UnknownMemberId
            or ErrorCode.IllegalGeneration
            or ErrorCode.StaleMemberEpoch
            or ErrorCode.FencedMemberEpoch
            or ErrorCode.OutOfOrderSequenceNumber => true,
            _ => cause.Error.IsRetriable(),
        };
}
