using System.Globalization;
using Ottla.Cli.Options;

namespace Ottla.Cli.Tools;

/// <summary>Looks up JMX MBean values in Prometheus samples.</summary>
/// <remarks>
/// The domain, type and name of an MBean form the metric name: `kafka.server:type=ReplicaManager,name=PartitionCount`
/// is `kafka_server_replicamanager_partitioncount`. Its other properties, such as `topic=orders`, are labels.
/// </remarks>
/// <param name="beans">The requested MBean names.</param>
/// <param name="attributes">The requested attributes, or null for all.</param>
internal sealed class MBeanSelector(IReadOnlyList<string> beans, IReadOnlyList<string>? attributes)
{
    private const string ValueAttribute = "Value";
    private const string CountAttribute = "Count";

    /// <summary>
    /// Returns the requested values, named `BEAN:ATTRIBUTE`, or all samples unchanged if no MBean was requested.
    /// </summary>
    /// <exception cref="ToolException">An MBean name is invalid.</exception>
    public IReadOnlyList<(string Name, string Value)> SelectValues(IReadOnlyList<(string Name, string Value)> samples)
    {
        if (beans.Count == 0)
            return samples;
        var samplesByMetric = samples
            .Select(sample => Sample.Parse(sample.Name, sample.Value))
            .ToLookup(sample => sample.Name);
        var found = new List<(string, string)>();
        foreach (var bean in beans)
        {
            foreach (var (attribute, value) in ReadAttributes(bean, samplesByMetric))
            {
                if (attributes is null || attributes.Contains(attribute))
                    found.Add(($"{bean}:{attribute}", value));
            }
        }

        return found;
    }

    /// <summary>The requested MBeans that have no value.</summary>
    public IReadOnlyList<string> Missing(IReadOnlyList<(string Name, string Value)> found) =>
        [.. beans.Where(bean => !found.Any(f => f.Name.StartsWith($"{bean}:", StringComparison.Ordinal)))];

    private static IEnumerable<(string Attribute, string Value)> ReadAttributes(
        string bean,
        ILookup<string, Sample> samplesByMetric
    )
    {
        var (baseName, beanLabels) = ToMetricAndLabels(bean);
        foreach (var (metric, attribute) in CandidateMetrics(baseName))
        {
            foreach (var sample in samplesByMetric[metric])
            {
                if (!sample.HasLabels(beanLabels))
                    continue;

                // A quantile label marks a percentile of a timer. A sample with any other extra label belongs to a
                // different MBean, such as a per-topic one.
                var extraLabels = sample.Labels.Keys.Except(beanLabels.Keys).ToList();
                if (extraLabels.Count == 0)
                    yield return (attribute, sample.Value);
                else if (extraLabels is ["quantile"])
                    yield return (Percentile(sample.Labels["quantile"]), sample.Value);
            }
        }
    }

    /// <summary>
    /// Lists the metrics that may hold an MBean's attributes. An MBean's name does not say whether it is a gauge, a
    /// timer or a meter.
    /// </summary>
    private static IEnumerable<(string Metric, string Attribute)> CandidateMetrics(string baseName)
    {
        // A gauge's value, or a timer's percentiles.
        yield return (baseName, ValueAttribute);

        // A timer's count.
        yield return ($"{baseName}_count", CountAttribute);

        // A meter's count: BytesInPerSec becomes bytesin_total.
        if (baseName.EndsWith("persec", StringComparison.Ordinal))
            yield return ($"{baseName[..^"persec".Length]}_total", CountAttribute);
    }

    private static (string Name, Dictionary<string, string> Labels) ToMetricAndLabels(string bean)
    {
        var colon = bean.IndexOf(':', StringComparison.Ordinal);
        var pairs = bean[(colon + 1)..].Split(',').Select(property => property.Split('=', 2)).ToList();
        if (colon <= 0 || pairs.Any(pair => pair.Length != 2))
            throw new ToolException(
                $"--object-name {bean} is not a valid MBean name: expected DOMAIN:type=TYPE,name=NAME"
            );

        var properties = pairs.ConvertAll(pair => (Key: pair[0], Value: pair[1]));
        var valuesByKey = properties.ToLookup(property => property.Key, property => property.Value);
        var domain = bean[..colon].Replace('.', '_');
        string[] nameParts = [domain, .. valuesByKey["type"], .. valuesByKey["name"]];
        var labels = properties
            .Where(property => property.Key is not ("type" or "name"))
            .ToDictionary(property => ToPrometheusName(property.Key), property => property.Value);
        return (ToPrometheusName(string.Join('_', nameParts)), labels);
    }

    private static string ToPrometheusName(string name) => name.Replace('-', '_').ToLowerInvariant();

    /// <summary>Names a quantile as JMX does: 0.5 is the 50thPercentile, and 0.999 the 999thPercentile.</summary>
    private static string Percentile(string quantile)
    {
        var digits = quantile.StartsWith("0.", StringComparison.Ordinal) ? quantile[2..] : quantile;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{(digits.Length == 1 ? $"{digits}0" : digits)}thPercentile"
        );
    }

    private sealed record Sample(string Name, Dictionary<string, string> Labels, string Value)
    {
        /// <summary>Parses `name{label="value",...}`.</summary>
        public static Sample Parse(string text, string value)
        {
            var brace = text.IndexOf('{', StringComparison.Ordinal);
            if (brace < 0)
                return new Sample(text, [], value);
            var labels = new Dictionary<string, string>();
            var rest = text.AsSpan(brace + 1);
            while (true)
            {
                var equalsAt = rest.IndexOf("=\"");
                if (equalsAt <= 0)
                    break;
                var name = rest[..equalsAt].TrimStart(", ").ToString();
                rest = rest[(equalsAt + 2)..];
                var end = FindClosingQuote(rest);
                labels[name] = Unescape(rest[..end].ToString());
                rest = rest[Math.Min(end + 1, rest.Length)..];
            }

            return new Sample(text[..brace], labels, value);
        }

        public bool HasLabels(Dictionary<string, string> required) =>
            required.All(label => Labels.TryGetValue(label.Key, out var actual) && actual == label.Value);

        private static string Unescape(string labelValue) =>
            labelValue.Replace("\\\"", "\"", StringComparison.Ordinal).Replace("\\\\", "\\", StringComparison.Ordinal);

        /// <summary>Returns the index of the first unescaped quote, or the text's length if there is none.</summary>
        private static int FindClosingQuote(ReadOnlySpan<char> text)
        {
            var index = 0;
            while (index < text.Length && text[index] != '"')
                index += text[index] == '\\' ? 2 : 1;

            return Math.Min(index, text.Length);
        }
    }
}
