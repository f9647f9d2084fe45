using static Ottla.Conformance.Tests.Scenarios.ConfigRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>The configs of every kind of resource.</summary>
internal sealed class ConfigScenario : Scenario
{
    public override async Task Run()
    {
        var topic = (await CreateTopic("configured", 1, ("retention.ms", "1000000"))).Name;
        await Compare("a topic", Describe(TopicType, topic));
        await Compare(
            "documentation",
            Describe(TopicType, topic, "retention.ms").With(request => request.IncludeDocumentation = true),
            since: 3
        );
        await Compare(
            "no synonyms",
            Describe(TopicType, topic, "retention.ms").With(request => request.IncludeSynonyms = false)
        );
        await Compare(
            "an empty list of configs",
            Describe(TopicType, topic).With(request => request.Resources[0].ConfigurationKeys = [])
        );
        await Compare("an unknown config", Describe(TopicType, topic, "no.such.config"));
        await Compare(
            "a name given twice",
            Describe(TopicType, topic, "retention.ms").Twice(request => request.Resources)
        );
        await Compare("a broker", Describe(BrokerType, "1"), since: 4);
        await Compare(
            "some configs of a broker",
            Describe(BrokerType, "1", "log.retention.ms", "delegation.token.secret.key", "node.id")
        );
        await Compare("the root logger", Describe(BrokerLoggerType, "1", "root"));

        await CompareChange("a topic", TopicType, topic, "retention.ms", "2000000");
        await CompareChange("a broker", BrokerType, "1", "log.cleaner.backoff.ms", "20000");
        await CompareChange("all brokers", BrokerType, "", "log.cleaner.backoff.ms", "30000");
        await CompareChange("a group", GroupType, Own("configured"), "consumer.session.timeout.ms", "50000");
        await CompareChange("client metrics", ClientMetricsType, Own("configured"), "interval.ms", "60000");
        await CompareChange("a missing topic", TopicType, Missing.Name, "retention.ms", "1");
        await CompareChange("an invalid topic name", TopicType, "a b", "retention.ms", "1");
        await CompareChange("an empty topic name", TopicType, "", "retention.ms", "1");
        await CompareChange("another broker", BrokerType, "9", "log.cleaner.backoff.ms", "1");
        await CompareChange("a broker name that is no number", BrokerType, "one", "log.cleaner.backoff.ms", "1");
        await CompareChange("an empty group ID", GroupType, "", "consumer.session.timeout.ms", "50000");
        await CompareChange("an empty subscription name", ClientMetricsType, "", "interval.ms", "60000");
        await CompareChange("an unknown name", TopicType, topic, "no.such.config", "1");
        await CompareChange("an invalid value", TopicType, topic, "retention.ms", "soon");
        await CompareChange("no value", TopicType, (await CreateTopic("without-value")).Name, "retention.ms", null);
        await Compare(
            "a read-only config",
            Set(BrokerType, "1", "auto.create.topics.enable", "false").With(request => request.ValidateOnly = true)
        );
        await CompareChange(
            "a group config out of bounds",
            GroupType,
            Own("configured"),
            "consumer.session.timeout.ms",
            "1"
        );
        await Compare(
            "a broker's minimum ISR",
            Set(BrokerType, "1", "min.insync.replicas", "1").With(request => request.ValidateOnly = true)
        );
        await Compare(
            "a cordon",
            Set(BrokerType, "1", "cordoned.log.dirs", Session.Cluster.FirstDisk)
                .With(request => request.ValidateOnly = true)
        );
        await Compare("an unknown logger", Set(BrokerLoggerType, "1", "no.such.logger", "INFO"));
        await CompareOperations(topic);

        await Compare("the default types", new ListConfigResourcesRequest(), until: 0);
        await Compare(
            "some types",
            new ListConfigResourcesRequest
            {
                ResourceTypes = [BrokerType, BrokerLoggerType, ClientMetricsType, GroupType],
            },
            since: 1
        );
        await Compare("an unknown type", new ListConfigResourcesRequest { ResourceTypes = [99] }, since: 1);
        await Call<IncrementalAlterConfigsResponse>(
            Set(ClientMetricsType, Own("configured"), "interval.ms", null, DeleteOperation)
        );
    }

    private async Task CompareChange(string situation, sbyte type, string name, string config, string? value)
    {
        await Compare(situation, Set(type, name, config, value));
        await Compare(situation, Replace(type, name, config, value));
        var describe = type is GroupType or ClientMetricsType ? Describe(type, name) : Describe(type, name, config);
        await Compare($"after a change of {situation}", describe);
    }

    private async Task CompareOperations(string topic)
    {
        await Compare("an appended value", Set(TopicType, topic, "cleanup.policy", "compact", AppendOperation));
        await Compare("a subtracted value", Set(TopicType, topic, "cleanup.policy", "delete", SubtractOperation));
        await Compare("a value appended to a number", Set(TopicType, topic, "retention.ms", "1", AppendOperation));
        await Compare("a deleted config", Set(TopicType, topic, "retention.ms", null, DeleteOperation));
        await Compare(
            "only validation",
            Set(TopicType, topic, "flush.ms", "1").With(request => request.ValidateOnly = true)
        );
        await Compare(
            "only validation",
            Replace(TopicType, topic, "flush.ms", "1").With(request => request.ValidateOnly = true)
        );
        await Compare("a name given twice", Set(TopicType, topic, "flush.ms", "1").Twice(request => request.Resources));
        // A Kafka broker never responds to this request.
        if (Listener == Clusters.Listener.Controller)
            await Compare(
                "a name given twice",
                Replace(TopicType, topic, "flush.ms", "1").Twice(request => request.Resources)
            );
        var repeated = (await CreateTopic("repeated-config")).Name;
        await Compare(
            "a config given twice",
            Set(TopicType, repeated, "flush.ms", "1").Twice(request => request.Resources[0].Configs)
        );
        await Compare(
            "a config given twice",
            Replace(TopicType, repeated, "flush.ms", "1").Twice(request => request.Resources[0].Configs)
        );
        await Compare("after all operations", Describe(TopicType, topic, "cleanup.policy", "retention.ms", "flush.ms"));
    }
}
