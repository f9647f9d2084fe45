using System.Globalization;
using Ottla.Broker.Metrics.Exposition;

namespace Ottla.MetricRules;

/// <summary>Finds the MBeans of Kafka that a metric of the node stands for.</summary>
/// <remarks>
/// A metric's default name is derived from its MBean, and this class reverses that. Kafka has two families of MBeans.
/// Those in <see cref="NamedMBeans"/> hold one metric each. The others hold a group of metrics, one in each attribute.
/// </remarks>
internal sealed class MBeanCatalog(int nodeId)
{
    private const string Server = "kafka.server";
    private const string SocketGroup = "socket-server-metrics";
    private const string QuotaPrefix = "kafka_server_quota_";

    /// <summary>A metric with this suffix has its value in a label.</summary>
    private const string TextSuffix = "_info";

    /// <summary>The types of the groups. A counter whose attribute has the given suffix also has a `-rate`.</summary>
    private static readonly (string Type, string? RateSuffix)[] _groups =
    [
        (SocketGroup, "-total"),
        ("raft-channel-metrics", "-total"),
        ("share-coordinator-metrics", "-total"),
        ("group-coordinator-metrics", "-count"),
        ("client-metrics", "-count"),
        ("transaction-coordinator-metrics", null),
        ("raft-metrics", null),
        ("broker-metadata-metrics", null),
        ("node-metrics", null),
        ("app-info", null),
        ("Produce", null),
        ("Fetch", null),
        ("Request", null),
        ("ControllerMutation", null),
    ];

    /// <summary>The named MBeans, by the default name without its suffix.</summary>
    private readonly Dictionary<string, NamedMBean> _named = NamedMBeans.All.ToDictionary(static mbean =>
        DefaultNameOf($"{mbean.Domain}_{mbean.Type}_{mbean.Name.Replace("PerSec", "")}")
    );

    /// <summary>Returns null for a metric that is not Kafka's, and therefore keeps its name.</summary>
    public MBeanMapping[]? Find(Metric metric) =>
        metric.Name switch
        {
            // The rates of the meter RequestHandlerAvgIdlePercent take its place.
            "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent" => [],
            "kafka_server_app_info_version_info" => [FindInGroup(metric)!, AppInfoOfNode("Version", Derivation.Text)],
            "kafka_server_app_info_start_time_ms" =>
            [
                FindInGroup(metric)!,
                AppInfoOfNode("StartTimeMs", Derivation.Value),
            ],
            _ => (FindNamed(metric) ?? FindInGroup(metric) ?? FindQuota(metric)) is { } mapping ? [mapping] : null,
        };

    private static string DefaultNameOf(string text) => Naming.ToSafeName(text).ToLowerInvariant();

    private static string WithoutSuffix(string text, string suffix) =>
        text.EndsWith(suffix, StringComparison.Ordinal) ? text[..^suffix.Length] : text;

    private static bool HoldsText(Metric metric) => metric.Name.EndsWith(TextSuffix, StringComparison.Ordinal);

    /// <summary>Spells the rest of a default name as an attribute. Returns null for another prefix.</summary>
    private static string? AttributeAfter(string prefix, Metric metric) =>
        metric.Name.StartsWith(prefix, StringComparison.Ordinal)
            ? WithoutSuffix(metric.Name[prefix.Length..], TextSuffix).Replace('_', '-')
            : null;

    private MBeanMapping AppInfoOfNode(string attribute, Derivation derivation) =>
        new(
            Server,
            [("type", "app-info"), ("id", nodeId.ToString(CultureInfo.InvariantCulture))],
            [new(attribute, derivation)]
        );

    private MBeanMapping? FindNamed(Metric metric)
    {
        // The count of a meter has a suffix. Some of Kafka's gauges are counters too, and those have none.
        var key =
            metric.Kind == MetricKind.Counter
                ? WithoutSuffix(WithoutSuffix(metric.Name, "_total"), "_count")
                : WithoutSuffix(metric.Name, TextSuffix);
        if (!_named.TryGetValue(key, out var mbean))
            return null;

        var isMeter = metric.Kind == MetricKind.Counter && key != metric.Name;
        var attributes = metric.Kind switch
        {
            MetricKind.Summary when mbean.Name.Contains("RateAndTime") => MBeanAttribute.OfTimer,
            MetricKind.Summary => MBeanAttribute.OfHistogram,
            _ when isMeter && mbean.Name.Contains("Percent") => MBeanAttribute.OfTimeMeter,
            _ when isMeter => MBeanAttribute.OfMeter,
            _ when HoldsText(metric) => [new("Value", Derivation.Text)],
            _ => MBeanAttribute.OfGauge,
        };
        return new MBeanMapping(mbean.Domain, [("type", mbean.Type), ("name", mbean.Name)], attributes)
        {
            ToProperty = SpellFeature,
        };
    }

    private static MBeanMapping? FindInGroup(Metric metric)
    {
        foreach (var (type, rateSuffix) in _groups)
        {
            if (AttributeAfter(DefaultNameOf($"{Server}_{type}_"), metric) is not { } name)
                continue;

            List<MBeanAttribute> attributes = [new(name, HoldsText(metric) ? Derivation.Text : Derivation.Value)];
            var subject = rateSuffix is null ? name : WithoutSuffix(name, rateSuffix);
            if (metric.Kind == MetricKind.Counter && subject != name)
                attributes.Add(new($"{subject}-rate", Derivation.MovingRate));
            return new MBeanMapping(Server, [("type", type)], [.. attributes])
            {
                // A listener's connections are counted together, which is like having one of Kafka's processors.
                Last = type == SocketGroup ? [("networkProcessor", "0")] : [],
                ToProperty = SpellFeature,
            };
        }

        return null;
    }

    private static MBeanMapping? FindQuota(Metric metric) =>
        AttributeAfter(QuotaPrefix, metric) is { } name
            ? new MBeanMapping(Server, First: [], [new(name, Derivation.Value)])
            {
                ToProperty = SpellQuota,
                IsNamedByClients = true,
            }
            : null;

    private static (string Key, string Value) SpellQuota(string label, string value) =>
        label switch
        {
            "resource" => ("type", value),
            "user" => (label, Uri.EscapeDataString(value)),
            _ => ("client-id", value),
        };

    /// <summary>Kafka's MBeans spell `metadata.version` as `metadata-version` or as `metadataVersion`.</summary>
    private static (string Key, string Value) SpellFeature(string label, string value) =>
        label switch
        {
            "feature_name" => ("feature-name", value.Replace('.', '-')),
            "featureName" => (label, string.Concat(value.Split('.').Select(CapitalizeUnlessFirst))),
            _ => (label, value),
        };

    private static string CapitalizeUnlessFirst(string word, int index) =>
        index == 0 || word.Length == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..];
}
