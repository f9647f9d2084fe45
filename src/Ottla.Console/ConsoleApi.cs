using Microsoft.Extensions.Logging;
using Ottla.Console.Access;
using Ottla.Console.Clusters;
using Ottla.Console.Connectors;
using Ottla.Console.Groups;
using Ottla.Console.History;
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
    public static ApiRouteTable Create(ConsoleOptions options, SearchLimits limits, ILogger log)
    {
        var cluster = new ConsoleCluster(options, log);
        // Api wraps functions as HTTP handlers. Query handlers are static. The others need this instance for the
        // read-only flag and the audit log.
        var api = new Api(options.IsReadOnly, onChanged: cluster.InvalidateMetadata, audit: new(options.Audit), log);
        var brokerHttp = new BrokerHttpClient(cluster, options);
        var logSizes = new LogSizeMonitor(cluster);
        var traffic = new TrafficMonitor(cluster, brokerHttp, logSizes);
        var quorum = new QuorumOutageMonitor(cluster, options);
        var addingReplicas = new AddingReplicaReader(cluster, quorum);
        var overview = new OverviewApi(cluster, traffic, quorum, addingReplicas);
        var voters = new VotersApi(cluster);
        var broker = new BrokerApi(cluster);

        var backlogs = new ShareBacklogReader(cluster, brokerHttp);
        var groups = new GroupsApi(cluster, backlogs);

        // The history chart gets its own TrafficMonitor. A monitor's rates cover the time since its last reading, so
        // with a shared monitor, a point would cover only the time since the overview page last polled.
        var history = new ClusterHistory(
            cluster,
            new TrafficMonitor(cluster, brokerHttp, new LogSizeMonitor(cluster)),
            groups
        );
        var recorded = new HistoryApi(cluster);
        var events = new ClusterEventDetector(cluster.Time);
        cluster.MetadataFetched += events.Observe;

        // The diagnosis periodically runs the checks of `ottla doctor`. The chart reuses the past throughput that it
        // collects.
        cluster.Diagnosis.Completed += result =>
            history.BackfillFromBrokers([
                .. result.Snapshot.Brokers.Values.Select(node => node.Activity?.Traffic ?? []),
            ]);

        var subjects = new SubjectsApi(options.Registry, options.Platform);

        // The lab routes control the nodes of a test cluster that `ottla lab` started.
        var lab = new LabApi(options.Lab);
        var routes = new ApiRouteTable(cluster.Close);
        AddAccess(routes, api, cluster);
        new ConnectorsApi(cluster, options.Connect).AddTo(routes, api);
        AddSubjects(routes, api, subjects);
        AddTopics(routes, api, cluster, brokerHttp, new TopicsApi(cluster, logSizes, addingReplicas));
        AddGroups(routes, api, groups, new QueuesApi(cluster, backlogs));
        AddTransactions(routes, api, new TransactionsApi(cluster));
        AddRecords(routes, api, new RecordsApi(cluster, limits, subjects), new ResendApi(cluster, limits));
        return routes
            .Get("/api/overview", Api.QueryHandler(ResponseJson.Default.OverviewResponse, overview.Describe))
            .Get("/api/quorum", Api.QueryHandler(ResponseJson.Default.QuorumResponse, quorum.Describe))
            .Get(
                "/api/history",
                Api.QueryHandler(ResponseJson.Default.HistoryPointArray, (_, _) =>
                    Task.FromResult(history.GetPointsAndKeepSampling())
                )
            )
            .Get("/api/trend", Api.QueryHandler(ResponseJson.Default.TrendResponse, recorded.Trend))
            .Get("/api/changes", Api.QueryHandler(ResponseJson.Default.ChangesResponse, recorded.Changes))
            .Get("/api/broker", Api.QueryHandler(ResponseJson.Default.BrokerResponse, broker.Describe))
            .Get(
                "/api/balance",
                Api.QueryHandler(ResponseJson.Default.BalanceResponse, new BalanceApi(cluster).Describe)
            )
            .Post("/api/broker/unregister", api.ChangeHandler(ResponseJson.Default.BrokerRequest, broker.Unregister))
            .Post("/api/voters/add", api.ChangeHandler(ResponseJson.Default.VoterRequest, voters.Add))
            .Post("/api/voters/remove", api.ChangeHandler(ResponseJson.Default.VoterRequest, voters.Remove))
            .Get("/api/live", Api.WithErrorHandling(new LiveFeed(cluster, quorum, events, addingReplicas).Stream))
            .Get("/api/lab", Api.QueryHandler(ResponseJson.Default.LabNodeRowArray, lab.List))
            .Post("/api/lab", api.ChangeHandler(ResponseJson.Default.LabRequest, lab.Run))
            .Get("/api/mirrors", Api.QueryHandler(ResponseJson.Default.MirrorsResponse, new MirrorsApi(cluster).List));
    }

    private static void AddTopics(
        ApiRouteTable routes,
        Api api,
        ConsoleCluster cluster,
        BrokerHttpClient brokerHttp,
        TopicsApi topics
    )
    {
        var reassignments = new ReassignmentsApi(cluster);
        var configs = new ConfigsApi(cluster);
        var deletion = new RecordDeletionApi(cluster);
        routes
            .Get("/api/topics", Api.QueryHandler(ResponseJson.Default.TopicRowArray, topics.List))
            .Get(
                "/api/topics/details",
                Api.QueryHandler(ResponseJson.Default.TopicDetailsArray, new TopicDetailsApi(cluster).List)
            )
            .Get("/api/topic", Api.QueryHandler(ResponseJson.Default.TopicResponse, topics.Describe))
            .Get(
                "/api/segments",
                Api.QueryHandler(SegmentJson.Default.SegmentRowArray, new SegmentsApi(cluster, brokerHttp).List)
            )
            .Post("/api/topics", api.ChangeHandler(ResponseJson.Default.NewTopicRequest, topics.Create))
            .Post(
                "/api/topic/partitions",
                api.ChangeHandler(ResponseJson.Default.GrowTopicRequest, topics.AddPartitions)
            )
            .Post("/api/topic/purge", api.ChangeHandler(ResponseJson.Default.NameRequest, deletion.Purge))
            .Post(
                "/api/topic/trim/preview",
                Api.QueryWithBodyHandler(
                    ResponseJson.Default.DeletionRequest,
                    ResponseJson.Default.DeletionPlan,
                    deletion.Preview
                )
            )
            .Post("/api/topic/trim", api.ChangeHandler(ResponseJson.Default.DeletionPlan, deletion.Apply))
            .Post("/api/topic/delete", api.ChangeHandler(ResponseJson.Default.NameRequest, topics.Delete))
            .Post(
                "/api/topic/elect",
                api.ChangeHandler(ResponseJson.Default.NameRequest, reassignments.ElectPreferredLeaders)
            )
            .Post(
                "/api/topic/plan",
                Api.QueryWithBodyHandler(
                    ResponseJson.Default.PlanRequest,
                    ResponseJson.Default.PlanRowArray,
                    reassignments.PlanReassignment
                )
            )
            .Post(
                "/api/topic/move",
                api.ChangeHandler(ResponseJson.Default.MoveRequest, reassignments.StartReassignment)
            )
            .Post(
                "/api/topic/stay",
                api.ChangeHandler(ResponseJson.Default.NameRequest, reassignments.CancelReassignment)
            )
            .Get("/api/configs", Api.QueryHandler(ResponseJson.Default.ConfigRowArray, configs.Describe))
            .Get("/api/config/value", Api.QueryHandler(ResponseJson.Default.ConfigValueResponse, ConfigsApi.Interpret))
            .Post("/api/configs", api.ChangeHandler(ResponseJson.Default.ConfigRequest, configs.Alter));
    }

    private static void AddGroups(ApiRouteTable routes, Api api, GroupsApi groups, QueuesApi queues) =>
        routes
            .Get("/api/groups", Api.QueryHandler(ResponseJson.Default.GroupsResponse, groups.List))
            .Get("/api/group", Api.QueryHandler(ResponseJson.Default.GroupResponse, groups.Describe))
            .Get("/api/group/queue", Api.QueryHandler(ResponseJson.Default.QueueResponse, queues.Describe))
            .Post("/api/group/redrive", api.ChangeHandler(ResponseJson.Default.RedriveRequest, queues.Redrive))
            .Post(
                "/api/group/preview",
                Api.QueryWithBodyHandler(
                    ResponseJson.Default.ResetRequest,
                    ResponseJson.Default.ResetRowArray,
                    groups.PreviewReset
                )
            )
            .Post("/api/group/reset", api.ChangeHandler(ResponseJson.Default.ResetRequest, groups.Reset))
            .Post("/api/group/forget", api.ChangeHandler(ResponseJson.Default.ForgetRequest, groups.DeleteOffset))
            .Post("/api/group/delete", api.ChangeHandler(ResponseJson.Default.NameRequest, groups.Delete));

    private static void AddTransactions(ApiRouteTable routes, Api api, TransactionsApi transactions) =>
        routes
            .Get("/api/transactions", Api.QueryHandler(ResponseJson.Default.TransactionsResponse, transactions.List))
            .Get(
                "/api/transactions/hanging",
                Api.QueryHandler(ResponseJson.Default.HangingResponse, transactions.FindHanging)
            )
            .Post("/api/transaction/abort", api.ChangeHandler(ResponseJson.Default.AbortRequest, transactions.Abort))
            .Post(
                "/api/transactions/hanging/abort",
                api.ChangeHandler(ResponseJson.Default.AbortHangingRequest, transactions.AbortHanging)
            );

    private static void AddRecords(ApiRouteTable routes, Api api, RecordsApi records, ResendApi resend) =>
        routes
            .Get("/api/records", api.RecordsHandler(records.Search))
            .Post("/api/records/search", api.RecordsHandler(records.Search))
            .Post("/api/records/resend", api.ChangeHandler(ResponseJson.Default.ResendRequest, resend.Resend))
            .Get("/api/place", Api.QueryHandler(ResponseJson.Default.PlaceResponse, records.PartitionForKey))
            .Get("/api/record", api.RecordsHandler(records.Download))
            .Post("/api/record", api.RecordsHandler(records.Download))
            .Post("/api/records", api.ChangeHandler(ResponseJson.Default.ProduceRequest, records.Produce));

    private static void AddSubjects(ApiRouteTable routes, Api api, SubjectsApi subjects) =>
        routes
            .Get(
                "/api/subjects",
                Api.QueryHandler(ResponseJson.Default.SubjectsResponse, (_, cancellation) =>
                    subjects.List(cancellation)
                )
            )
            .Get(
                "/api/subject",
                Api.QueryHandler(ResponseJson.Default.SubjectResponse, (request, cancellation) =>
                    subjects.Describe(request.RequiredQueryText("name"), cancellation)
                )
            )
            .Get(
                "/api/schema",
                Api.QueryHandler(ResponseJson.Default.SchemaResponse, (request, cancellation) =>
                    subjects.GetVersion(
                        request.RequiredQueryText("subject"),
                        request.QueryNumber("version", -1),
                        cancellation
                    )
                )
            )
            .Post(
                "/api/subject/check",
                Api.QueryWithBodyHandler(
                    ResponseJson.Default.SchemaRequest,
                    ResponseJson.Default.CheckResponse,
                    subjects.CheckCompatibility
                )
            )
            .Post("/api/subject/register", api.ChangeHandler(ResponseJson.Default.SchemaRequest, subjects.Register))
            .Post(
                "/api/subject/compatibility",
                api.ChangeHandler(ResponseJson.Default.CompatibilityRequest, subjects.SetCompatibility)
            )
            .Post("/api/subject/delete", api.ChangeHandler(ResponseJson.Default.SubjectRequest, subjects.Delete));

    /// <summary>Adds the routes for clients, permissions, quotas, users, ACLs and client metrics.</summary>
    private static void AddAccess(ApiRouteTable routes, Api api, ConsoleCluster cluster)
    {
        var quotas = new QuotasApi(cluster);
        var users = new UsersApi(cluster);
        var acls = new AclsApi(cluster);
        var subscriptions = new SubscriptionsApi(cluster);
        routes
            .Get("/api/clients", Api.QueryHandler(ResponseJson.Default.ClientReport, new ClientsApi(cluster).List))
            .Get(
                "/api/clients/errors",
                Api.QueryHandler(ResponseJson.Default.ClientErrors, new ClientErrorsApi(cluster).List)
            )
            .Get("/api/rights", Api.QueryHandler(ResponseJson.Default.RightsResponse, new RightsApi(cluster).Describe))
            .Get("/api/quotas", Api.QueryHandler(ResponseJson.Default.Quotas, quotas.List))
            .Post("/api/quotas", api.ChangeHandler(ResponseJson.Default.QuotaRequest, quotas.Alter))
            .Get("/api/users", Api.QueryHandler(ResponseJson.Default.Users, users.List))
            .Post("/api/users", api.ChangeHandler(ResponseJson.Default.PasswordRequest, users.SetPassword))
            .Post("/api/user/delete", api.ChangeHandler(ResponseJson.Default.NameRequest, users.Delete))
            .Get("/api/acls", Api.QueryHandler(ResponseJson.Default.Acls, acls.List))
            .Post("/api/acls", api.ChangeHandler(ResponseJson.Default.AclRow, acls.Create))
            .Post("/api/acl/delete", api.ChangeHandler(ResponseJson.Default.AclRow, acls.Delete))
            .Get("/api/subscriptions", Api.QueryHandler(ResponseJson.Default.Subscriptions, subscriptions.List))
            .Post("/api/subscriptions", api.ChangeHandler(ResponseJson.Default.SubscriptionRow, subscriptions.Alter))
            .Post(
                "/api/subscription/delete",
                api.ChangeHandler(ResponseJson.Default.NameRequest, subscriptions.Delete)
            );
    }
}
