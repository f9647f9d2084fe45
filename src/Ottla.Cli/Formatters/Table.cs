using System.Globalization;
using System.Text;
using System.Text.Json;
using Ottla.Cli.Terminal;
using Ottla.Protocol.Wire;

namespace Ottla.Cli.Formatters;

/// <summary>A text table. Each column is as wide as its longest value, or its minimum width.</summary>
/// <remarks>
/// Scripts parse this output, so the last column is not padded and missing values are `-`, as in Apache Kafka. With
/// `--output json`, each row is one object per line. On a narrow terminal the widest columns are truncated.
/// </remarks>
/// <param name="columns">Each column's heading, and its minimum width.</param>
internal sealed class Table(string separator, params (string Name, int MinWidth)[] columns)
{
    private const string MissingValue = "-";

    /// <summary>
    /// The columns whose values are always JSON strings, because a name such as a topic's may look like a number.
    /// </summary>
    private static readonly HashSet<string> _stringColumns = new(StringComparer.OrdinalIgnoreCase)
    {
        "TOPIC",
        "GROUP",
        "CONSUMER-ID",
        "CLIENT-ID",
        "HOST",
        "RACK",
        "TransactionalId",
        "ENTITY",
        "NAME",
        "VALUE",
        "OLD-VALUE",
        "NEW-VALUE",
        "PREFIX",
        "REPLICAS",
        "ADDING",
        "REMOVING",
        "VOTERS",
        "OBSERVERS",
        "TARGET",
    };

    private readonly List<string[]> _rows = [];

    public Table(params (string Name, int MinWidth)[] columns)
        : this(" ", columns) { }

    /// <summary>Creates a table with a row for each item. A null cell is a missing value.</summary>
    public static Table Of<T>(string[] headings, IEnumerable<T> items, Func<T, string?[]> cellsOf)
    {
        var table = new Table([.. headings.Select(name => (name, name.Length))]);
        foreach (var item in items)
            table.Add(Array.ConvertAll(cellsOf(item), cell => cell ?? MissingValue));
        return table;
    }

    /// <summary>Prints one name per line, or a one-column table if `--output` is set.</summary>
    public static void WriteNames(string heading, IEnumerable<string> names, CliContext context)
    {
        var table = new Table((heading, 0));
        foreach (var name in names)
        {
            if (context.Format == OutputFormat.Kafka)
                context.Out.WriteLine(context.EscapeName(name));
            else
                table.Add(name);
        }

        if (context.Format != OutputFormat.Kafka)
            table.Write(context);
    }

    public void Add(params string[] values) => _rows.Add(values);

    public void Write(CliContext context)
    {
        if (context.Format == OutputFormat.Json)
        {
            foreach (var row in _rows)
                context.Out.WriteLine(JsonOutput.Text(json => WriteObject(row, json)));
            return;
        }

        var rows = _rows.ConvertAll(row => Array.ConvertAll(row, context.EscapeName));
        var contentWidths = columns
            .Select((column, i) => rows.Select(row => row[i].Length).Append(column.Name.Length).Max())
            .ToArray();
        var separatorsWidth = separator.Length * (columns.Length - 1);
        var widths = ColumnWidths.Compute(
            contentWidths,
            [.. columns.Select(column => column.MinWidth)],
            separatorsWidth,
            context.TerminalColumns
        );
        var headings = FormatRow([.. columns.Select(column => column.Name)], widths);
        context.Out.WriteHeading(headings);
        foreach (var row in rows)
            context.Out.WriteLine(FormatRow(row, widths));
    }

    /// <summary>
    /// Converts a heading to camel case: `LOG-END-OFFSET` and `LogEndOffset` become logEndOffset, and `COORDINATOR
    /// (ID)` becomes coordinator.
    /// </summary>
    private static string ToJsonName(string heading)
    {
        var name = new StringBuilder();
        var canStartWord = true;
        var words = heading.Split('(')[0].Trim();
        foreach (var letter in words)
        {
            if (char.IsAsciiLetterOrDigit(letter))
            {
                var keepsCase = canStartWord && name.Length > 0;
                name.Append(keepsCase ? letter : char.ToLowerInvariant(letter));
            }

            // A capital starts a new word unless it follows another capital or a digit.
            canStartWord = !char.IsAsciiLetterUpper(letter) && !char.IsAsciiDigit(letter);
        }

        return name.ToString();
    }

    private void WriteObject(string[] row, Utf8JsonWriter json)
    {
        json.WriteStartObject();
        for (var i = 0; i < row.Length; i++)
        {
            var name = ToJsonName(columns[i].Name);
            var isText = _stringColumns.Contains(columns[i].Name);
            // Kafka's tools print some missing values as "null" or "None". In a text column, these words may be real
            // names and stay strings. In the rack column, they mean that the broker has no rack.
            var isNullWord = row[i] is ("null" or "None") && (!isText || name == "rack");
            var isNull = row[i] == MissingValue || isNullWord;
            if (isNull)
                json.WriteNull(name);
            else if (!isText && row[i] is ("true" or "false"))
                json.WriteBoolean(name, row[i] == "true");
            else if (ParseNumber(i, row[i]) is { } number)
                json.WriteNumber(name, number);
            else
                json.WriteString(name, row[i]);
        }

        json.WriteEndObject();
    }

    /// <summary>
    /// Returns null in a text column, and for a value that would not print the same as a number, such as `007`.
    /// </summary>
    private long? ParseNumber(int column, string value)
    {
        if (_stringColumns.Contains(columns[column].Name))
            return null;
        if (!long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
            return null;
        return $"{number}" == value ? number : null;
    }

    private string FormatRow(string[] values, int[] widths)
    {
        var row = new StringBuilder();
        for (var i = 0; i < values.Length - 1; i++)
            row.Append(ColumnWidths.Truncate(values[i], widths[i]).PadRight(widths[i])).Append(separator);
        return row.Append(ColumnWidths.Truncate(values[^1], widths[^1])).ToString();
    }
}
