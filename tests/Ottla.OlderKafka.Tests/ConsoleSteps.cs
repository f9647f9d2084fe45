using static Ottla.OlderKafka.Tests.Requirement;
using static Ottla.OlderKafka.Tests.Step;

namespace Ottla.OlderKafka.Tests;

/// <summary>The console's requests that reach the cluster: a path under `/api`, and for a POST its JSON.</summary>
/// <remarks>They expect the topic `web`, with one partition and two replicas. The JSON has `'` for `"`.</remarks>
internal static class ConsoleSteps
{
    private const string Acl =
        "{'type':'Topic','name':'web','pattern':'Literal','principal':'User:web',"
        + "'host':'*','operation':'Read','permission':'Allow'}";

    public static IEnumerable<Step> All(ClusterKind kind) =>
        [.. Records(), .. Groups(), .. Cluster(kind), .. Access(kind), .. Topics()];

    private static Step[] Records() =>
        [
            Change(
                "records {'topic':'web','partition':0,'records':[{'key':'k','value':'first','headers':[]},"
                    + "{'key':'k','value':'second','headers':[]}]}"
            ),
            Read("records?topic=web&from=earliest", "first(?s:.*)second"),
            Read("records?topic=web&from=latest", "second"),
            Read("records?topic=web&from=time&value=1", "first"),
            Read("record?topic=web&partition=0&offset=1", "second"),
            Read("place?topic=web&key=k", "\"partition\":0"),
        ];

    private static Step[] Groups() =>
        [
            Read("groups", "\"id\":\"web-group\"[^}]*\"lag\":2"),
            Read("group?id=web-group", "\"topic\":\"web\""),
            Read(
                "group/preview {'id':'web-group','topic':'web','to':'latest','value':null,'partition':null}",
                "\"to\":2"
            ),
            Change("group/reset {'id':'web-group','topic':'web','to':'offset','value':1,'partition':null}"),
            Read("groups", "\"id\":\"web-group\"[^}]*\"lag\":1"),
            TooNew("configs?kind=group&of=web-group", "4.0"),
            TooNew("group/queue?id=web-group", "4.0"),
            Change("group/delete {'name':'web-group'}"),
        ];

    private static Step[] Cluster(ClusterKind kind) =>
        [
            Read("overview", "\"controller\":[12]"),
            Read("overview", kind.UsesZooKeeper ? "KRaft" : "\"votes\":true"),
            Read("quorum"),
            Read("history"),
            Read("balance"),
            Read("broker?id=2", "data-2"),
            Read("configs?kind=broker&of=2", "log.dirs"),
            Read("transactions", needs: Kafka("3.0")),
            Read("transactions/hanging"),
            Read("mirrors"),
            Read("clients", "Only Ottla"),
            Read("clients/errors"),
            Refused("broker/unregister {'id':9}", "(?i)not.?registered", KRaft("3.0")),
        ];

    private static Step[] Access(ClusterKind kind) =>
        [
            Read("rights"),
            Change("quotas {'entity':[{'type':'user','name':'web'}],'limits':{'producer_byte_rate':5000000}}"),
            Read("quotas", "5000000"),
            Change("users {'name':'web','mechanism':'SCRAM-SHA-256','password':'secret'}"),
            Read("users", "\"web\""),
            Change("user/delete {'name':'web'}"),
            Change($"acls {Acl}"),
            Read("acls", "User:web"),
            Change($"acl/delete {Acl}"),
            Change("subscriptions {'name':'web','intervalMs':60000,'metrics':'','match':''}", needs: KRaft("3.7")),
            Read("subscriptions", kind.UsesZooKeeper ? KRaft("3.7").Pattern : "\"web\""),
            Change("subscription/delete {'name':'web'}", needs: KRaft("3.7")),
        ];

    private static Step[] Topics() =>
        [
            Change("topics {'name':'web-new','partitions':1,'replicas':1,'configs':{}}"),
            Read("topics", "web-new"),
            Read("topics/details", "web-new"),
            Change("topic/partitions {'name':'web-new','partitions':2}"),
            Change("configs {'kind':'topic','of':'web','name':'retention.ms','value':'7777777'}"),
            Read("configs?kind=topic&of=web", "7777777"),
            Read("segments?name=web"),
            Read("topic/plan {'name':'web','brokers':[1,2],'replicas':1}", "\"to\""),
            Change("topic/move {'name':'web','targets':[{'partition':0,'replicas':[2]}]}"),
            Read("topic?name=web", @"""replicas"":\[2\]"),
            Refused("topic/elect {'name':'web'}", "already have their preferred leader"),
            Change("topic/purge {'name':'web'}"),
            Change("topic/delete {'name':'web-new'}"),
            Change("topic/delete {'name':'web'}"),
            Read("topics", @"\A(?!.*web)"),
        ];
}
