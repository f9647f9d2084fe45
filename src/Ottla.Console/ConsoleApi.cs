using Microsoft.Extensions.Logging;
using Ottla.Console.Access;
using Ottla.Console.Clusters;
using Ottla.Console.Groups;
using Ottla.Console.Http;
using Ottla.Console.Live;
using Ottla.Console.Mirrors;
using Ottla.Console.Records;
using Ottla.Console.Subjects;
using Ottla.Console.Topics;
using Ottla.Console.Transactions;

namespace Ottla.Console;

/// <summary>
/// Builds the web console's routes under `/api` for one Kafka identity: a logged-in user, or the console's own
/// credentials. Each identity gets its own connections and caches, so that no user sees data that was read with another
/// user's rights.
/// </summary>
internal static class ConsoleApi
{
    public static ApiTable Create(ConsoleOptions options, SearchLimits limits, ILogger log)
    {
        var cluster = new ConsoleCluster(options);
        var api = new Api(options.IsReadOnly, cluster.InvalidateMetadata, new(options.Audit), log);
        var nodes = new NodeHttp(cluster, options);
        var growth = new LogGrowth(cluster);
        var traffic = new TrafficMonitor(cluster, nodes, growth);
        var quorum = new QuorumWatch(cluster, options);
        var overview = new OverviewApi(cluster, traffic, quorum);
        var voters = new VotersApi(cluster);
        var broker = new BrokerApi(cluster);

        var backlogs = new ShareBacklogs(cluster, nodes);
        var groups = new GroupsApi(cluster, backlogs);

        // The history chart gets its own TrafficMonitor. A monitor's rates cover the time since its last reading, so
        // with a shared monitor, a point would cover only the time since the overview page last polled.
        var history = new ClusterHistory(cluster, new TrafficMonitor(cluster, nodes, new LogGrowth(cluster)), groups);
        var events = new ClusterEvents(cluster.Time);
        cluster.MetadataFetched += events.Observe;

        // The diagnosis periodically runs the checks of `ottla doctor`. The charts reuse the lag and the past
        // throughput that it collects.
        cluster.Diagnosis.Completed += groups.RecordLags;
        cluster.Diagnosis.Completed += result =>
            history.Prepend([.. result.Snapshot.Brokers.Values.Select(node => node.Activity?.Traffic ?? [])]);

        var subjects = new SubjectsApi(options.Registry, options.Platform);

        var lab = new LabApi(options.Lab);
        var routes = new ApiTable(cluster.Close);
        AddAccess(routes, api, cluster);
        AddSubjects(routes, api, subjects);
        AddTopics(routes, api, cluster, nodes, growth);
        AddGroups(routes, api, groups, new QueuesApi(cluster, backlogs));
        AddTransactions(routes, api, new TransactionsApi(cluster));
        AddRecords(routes, api, new RecordsApi(cluster, limits, subjects), new ResendApi(cluster, limits));
        return routes
            .Get("/api/overview", Api.Query(ResponseJson.Default.OverviewResponse, overview.Describe))
            .Get("/api/quorum", Api.Query(ResponseJson.Default.QuorumResponse, quorum.Describe))
            .Get("/api/history", Api.Query(ResponseJson.Default.HistoryPointArray, history.List))
            .Get("/api/broker", Api.Query(ResponseJson.Default.BrokerResponse, broker.Describe))
            .Get("/api/balance", Api.Query(ResponseJson.Default.BalanceResponse, new BalanceApi(cluster).Describe))
            .Post("/api/broker/unregister", api.Change(ResponseJson.Default.BrokerRequest, broker.Unregister))
            .Post("/api/voters/add", api.Change(ResponseJson.Default.VoterRequest, voters.Add))
            .Post("/api/voters/remove", api.Change(ResponseJson.Default.VoterRequest, voters.Remove))
            .Get("/api/live", Api.WithErrorHandling(new LiveFeed(cluster, quorum, events).Stream))
            .Get("/api/lab", Api.Query(ResponseJson.Default.LabNodeRowArray, lab.List))
            .Post("/api/lab", api.Change(ResponseJson.Default.LabRequest, lab.Run))
            .Get("/api/mirrors", Api.Query(ResponseJson.Default.MirrorsResponse, new MirrorsApi(cluster).List));
    }

    private static void AddTopics(ApiTable routes, Api api, ConsoleCluster cluster, NodeHttp nodes, LogGrowth growth)
    {
        var topics = new TopicsApi(cluster, growth);
        var moves = new ReassignmentsApi(cluster);
        var configs = new ConfigsApi(cluster);
        routes
            .Get("/api/topics", Api.Query(ResponseJson.Default.TopicRowArray, topics.List))
            .Get(
                "/api/topics/details",
                Api.Query(ResponseJson.Default.TopicDetailsArray, new TopicDetailsApi(cluster).List)
            )
            .Get("/api/topic", Api.Query(ResponseJson.Default.TopicResponse, topics.Describe))
            .Get("/api/segments", Api.Query(SegmentJson.Default.SegmentRowArray, new SegmentsApi(cluster, nodes).List))
            .Post("/api/topics", api.Change(ResponseJson.Default.NewTopicRequest, topics.Create))
            .Post("/api/topic/partitions", api.Change(ResponseJson.Default.GrowTopicRequest, topics.AddPartitions))
            .Post("/api/topic/purge", api.Change(ResponseJson.Default.NameRequest, topics.Purge))
            .Post("/api/topic/delete", api.Change(ResponseJson.Default.NameRequest, topics.Delete))
            .Post("/api/topic/elect", api.Change(ResponseJson.Default.NameRequest, moves.ElectPreferredLeaders))
            .Post(
                "/api/topic/plan",
                Api.QueryWithBody(
                    ResponseJson.Default.PlanRequest,
                    ResponseJson.Default.PlanRowArray,
                    moves.PlanReassignment
                )
            )
            .Post("/api/topic/move", api.Change(ResponseJson.Default.MoveRequest, moves.StartReassignment))
            .Post("/api/topic/stay", api.Change(ResponseJson.Default.NameRequest, moves.CancelReassignment))
            .Get("/api/configs", Api.Query(ResponseJson.Default.ConfigRowArray, configs.Describe))
            .Post("/api/configs", api.Change(ResponseJson.Default.ConfigRequest, configs.Alter));
    }

    private static void AddGroups(ApiTable routes, Api api, GroupsApi groups, QueuesApi queues) =>
        routes
            .Get("/api/groups", Api.Query(ResponseJson.Default.GroupRowArray, groups.List))
            .Get("/api/group", Api.Query(ResponseJson.Default.GroupResponse, groups.Describe))
            .Get("/api/group/queue", Api.Query(ResponseJson.Default.QueueResponse, queues.Describe))
            .Post("/api/group/redrive", api.Change(ResponseJson.Default.RedriveRequest, queues.Redrive))
            .Post(
                "/api/group/preview",
                Api.QueryWithBody(
                    ResponseJson.Default.ResetRequest,
                    ResponseJson.Default.ResetRowArray,
                    groups.PreviewReset
                )
            )
            .Post("/api/group/reset", api.Change(ResponseJson.Default.ResetRequest, groups.Reset))
            .Post("/api/group/forget", api.Change(ResponseJson.Default.ForgetRequest, groups.DeleteOffset))
            .Post("/api/group/delete", api.Change(ResponseJson.Default.NameRequest, groups.Delete));

    private static void AddTransactions(ApiTable routes, Api api, TransactionsApi transactions) =>
        routes
            .Get("/api/transactions", Api.Query(ResponseJson.Default.TransactionsResponse, transactions.List))
            .Get("/api/transactions/hanging", Api.Query(ResponseJson.Default.HangingResponse, transactions.Hanging))
            .Post("/api/transaction/abort", api.Change(ResponseJson.Default.NameRequest, transactions.Abort))
            .Post(
                "/api/transactions/hanging/abort",
                api.Change(ResponseJson.Default.AbortHangingRequest, transactions.AbortHanging)
            );

    private static void AddRecords(ApiTable routes, Api api, RecordsApi records, ResendApi resend) =>
        routes
            .Get("/api/records", api.Records(records.Search))
            .Post("/api/records/search", api.Records(records.Search))
            .Post("/api/records/resend", api.Change(ResponseJson.Default.ResendRequest, resend.Resend))
            .Get("/api/place", Api.Query(ResponseJson.Default.PlaceResponse, records.PartitionForKey))
            .Get("/api/record", api.Records(records.Download))
            .Post("/api/record", api.Records(records.Download))
            .Post("/api/records", api.Change(ResponseJson.Default.ProduceRequest, records.Produce));

    private static void AddSubjects(ApiTable routes, Api api, SubjectsApi subjects) =>
        routes
            .Get(
                "/api/subjects",
                Api.Query(ResponseJson.Default.SubjectsResponse, (_, cancellation) => subjects.List(cancellation))
            )
            .Get(
                "/api/subject",
                Api.Query(ResponseJson.Default.SubjectResponse, (request, cancellation) =>
                    subjects.Describe(request.RequiredQueryText("name"), cancellation)
                )
            )
            .Get(
                "/api/schema",
                Api.Query(ResponseJson.Default.SchemaResponse, (request, cancellation) =>
                    subjects.GetVersion(
                        request.RequiredQueryText("subject"),
                        request.QueryNumber("version", -1),
                        cancellation
                    )
                )
            )
            .Post(
                "/api/subject/check",
                Api.QueryWithBody(
                    ResponseJson.Default.SchemaRequest,
                    ResponseJson.Default.CheckResponse,
                    subjects.CheckCompatibility
                )
            )
            .Post("/api/subject/register", api.Change(ResponseJson.Default.SchemaRequest, subjects.Register))
            .Post(
                "/api/subject/compatibility",
                api.Change(ResponseJson.Default.CompatibilityRequest, subjects.SetCompatibility)
            )
            .Post("/api/subject/delete", api.Change(ResponseJson.Default.SubjectRequest, subjects.Delete));

    /// <summary>Adds the routes for clients, permissions, quotas, users, ACLs and client metrics.</summary>
    private static void AddAccess(ApiTable routes, Api api, ConsoleCluster cluster)
    {
        var quotas = new QuotasApi(cluster);
        var users = new UsersApi(cluster);
        var acls = new AclsApi(cluster);
        var subscriptions = new SubscriptionsApi(cluster);
        routes
            .Get("/api/clients", Api.Query(ResponseJson.Default.ClientReport, new ClientsApi(cluster).List))
            .Get("/api/rights", Api.Query(ResponseJson.Default.RightsResponse, new RightsApi(cluster).Describe))
            .Get("/api/quotas", Api.Query(ResponseJson.Default.Quotas, quotas.List))
            .Post("/api/quotas", api.Change(ResponseJson.Default.QuotaRequest, quotas.Alter))
            .Get("/api/users", Api.Query(ResponseJson.Default.Users, users.List))
            .Post("/api/users", api.Change(ResponseJson.Default.PasswordRequest, users.SetPassword))
            .Post("/api/user/delete", api.Change(ResponseJson.Default.NameRequest, users.Delete))
            .Get("/api/acls", Api.Query(ResponseJson.Default.Acls, acls.List))
            .Post("/api/acls", api.Change(ResponseJson.Default.AclRow, acls.Create))
            .Post("/api/acl/delete", api.Change(ResponseJson.Default.AclRow, acls.Delete))
            .Get("/api/subscriptions", Api.Query(ResponseJson.Default.Subscriptions, subscriptions.List))
            .Post("/api/subscriptions", api.Change(ResponseJson.Default.SubscriptionRow, subscriptions.Alter))
            .Post("/api/subscription/delete", api.Change(ResponseJson.Default.NameRequest, subscriptions.Delete));
    }
}
