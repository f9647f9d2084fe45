using System.Globalization;
using Ottla.Cli.Formatters;
using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Monitoring;

/// <summary>`ottla jmx` prints a node's metrics under Apache Kafka's MBean names.</summary>
/// <remarks>Ottla has no JMX, so the values come from `/metrics` on `ottla.http.listener`.</remarks>
internal sealed class Jmx : OptionTool
{
    private const string RmiUrlPrefix = "service:jmx:";

    private readonly Option _objectName;
    private readonly Option _attributes;
    private readonly Option _interval;
    private readonly Option _oneTime;
    private readonly Option _dateFormat;
    private readonly Option _url;
    private readonly Option _reportFormat;
    private readonly Option _wait;

    public Jmx()
    {
        _objectName = Parser.Value(
            "object-name",
            "String: name",
            "An MBean name, such as `kafka.server:type=ReplicaManager,name=PartitionCount`. Can be repeated; "
                + "all by default."
        );
        _attributes = Parser.Value(
            "attributes",
            "String: name",
            "Comma-separated list of MBean attributes; all by default."
        );
        _interval = Parser.Value("reporting-interval", "Integer: ms", "Interval between output lines, in ms.", "2000");
        _oneTime = Parser.OptionalValue("one-time", "Boolean: one-time", "Print once and exit.", "false");
        _dateFormat = Parser.Value(
            "date-format",
            "String: format",
            "The timestamp format; ms since the Unix epoch by default."
        );
        _url = Parser.Value(
            "jmx-url",
            "String: service-url",
            "The node's metrics address: http://HOST:PORT, as set in ottla.http.listener.",
            "service:jmx:rmi:///jndi/rmi://:9999/jmxrmi"
        );
        _reportFormat = Parser.Value(
            "report-format",
            "String: report-format",
            "original, properties, csv or tsv.",
            "original"
        );
        Parser.Value("jmx-auth-prop", "String: jmx-auth-prop", "Ignored: /metrics needs no password.");
        Parser.Value("jmx-ssl-enable", "Boolean: ssl-enable", "Ignored: /metrics uses plain HTTP.", "false");
        _wait = Parser.Flag("wait", "Wait until all requested metrics are available.");
    }

    protected override string Purpose => "Dump JMX values to standard output.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        var url = options.Text(_url)!;
        RejectRmiUrl(url);
        var page = new MetricsPage(url, context);
        var beans = CreateSelector(options);
        var isOnce = options.Has(_oneTime);
        var format = options.Text(_reportFormat)!;
        var needsHeader = true;
        for (var isFirst = true; ; isFirst = false)
        {
            var values = beans.SelectValues(await page.Read());
            var missing = beans.Missing(values);
            if (missing.Count > 0)
            {
                if (!options.Has(_wait))
                    throw new ToolException(
                        $"{url} shows no {string.Join(" and no ", missing)}. Omit --object-name to print all metrics."
                    );
                if (isFirst)
                    context.Error.WriteLine(
                        $"ottla: {url} does not show {string.Join(", ", missing)} yet; waiting for it"
                    );
            }
            else
            {
                Print(values, format, needsHeader, FormatCurrentTime(options, context), context.Out);
                needsHeader = false;
                context.Flush();
                if (isOnce)
                    return 0;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(options.Int(_interval)!.Value), context.Time, context.Cancelled);
        }
    }

    private static void RejectRmiUrl(string url)
    {
        if (url.StartsWith(RmiUrlPrefix, StringComparison.Ordinal))
        {
            throw new ToolException(
                $"{url} is a Java RMI address, which Ottla does not support. "
                    + "For an Ottla node use --jmx-url http://HOST:PORT, as set in ottla.http.listener; for Apache Kafka use its own kafka-jmx.sh."
            );
        }
    }

    private MBeanSelector CreateSelector(ParsedOptions options)
    {
        const StringSplitOptions SplitOptions = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        var attributes = options.Text(_attributes)?.Split(',', SplitOptions);
        return new MBeanSelector(options.All(_objectName), attributes);
    }

    private string FormatCurrentTime(ParsedOptions options, CliContext context) =>
        options.Text(_dateFormat) is { } format
            ? JavaDateFormat.Format(context.Time.GetLocalNow(), format)
            : context.Time.GetUtcNow().ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);

    private static void Print(
        IReadOnlyList<(string Name, string Value)> values,
        string format,
        bool needsHeader,
        string time,
        TextWriter output
    )
    {
        switch (format)
        {
            case "properties":
                output.WriteLine($"time={time}");
                foreach (var (name, value) in values)
                    output.WriteLine($"{name}={value}");
                break;
            case "csv":
                output.WriteLine($"time,\"{time}\"");
                foreach (var (name, value) in values)
                    output.WriteLine($"\"{name}\",\"{value}\"");
                break;
            case "tsv":
                output.WriteLine($"time\t{time}");
                foreach (var (name, value) in values)
                    output.WriteLine($"{name}\t{value}");
                break;
            default:
                if (needsHeader)
                    output.WriteLine($"\"time\",{string.Join(',', values.Select(v => $"\"{v.Name}\""))}");
                output.WriteLine($"{time},{string.Join(',', values.Select(v => v.Value))}");
                break;
        }
    }
}
