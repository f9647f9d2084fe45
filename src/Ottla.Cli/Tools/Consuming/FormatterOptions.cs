using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;

namespace Ottla.Cli.Tools.Consuming;

/// <summary>The options of the console consumers that say how records are printed.</summary>
internal sealed class FormatterOptions(OptionParser parser)
{
    private readonly Option _formatter = parser.Value(
        "formatter",
        "String: class",
        "The class that formats records.",
        "org.apache.kafka.tools.consumer.DefaultMessageFormatter"
    );

    private readonly Option _formatterProperty = parser.Value(
        "formatter-property",
        "String: prop",
        "A formatter property: print.key, print.value, print.timestamp, print.partition, print.offset, print.headers, print.epoch, print.delivery, key.separator, "
            + "line.separator, headers.separator, null.literal, key.deserializer, value.deserializer, headers.deserializer."
    );

    private readonly Option _property = parser.Value(
        "property",
        "String: prop",
        "Deprecated: use --formatter-property."
    );

    private readonly Option _formatterConfig = parser.Value(
        "formatter-config",
        "String: config file",
        "Properties file for the formatter."
    );

    private readonly Option _keyDeserializer = parser.Value(
        "key-deserializer",
        "String: deserializer for key",
        "The deserializer for keys: the class name of one of Kafka's deserializers."
    );

    private readonly Option _valueDeserializer = parser.Value(
        "value-deserializer",
        "String: deserializer for values",
        "The deserializer for values."
    );

    private readonly RegistryOption _registry = new(
        parser,
        "print the keys and values that have a schema ID as JSON, with the schemas of this registry."
    );

    /// <summary>
    /// Returns the decoder for keys and values that have a schema ID, or null if no schema registry is configured.
    /// </summary>
    /// <exception cref="ToolException">The registry's URL or one of its properties is invalid.</exception>
    public SchemaDecoding? CreateSchemaDecoder(
        ParsedOptions options,
        Dictionary<string, string> settings,
        CliContext context
    ) => _registry.CreateClient(options, settings, context) is { } client ? new(client, context) : null;

    /// <exception cref="UsageException">Options exclude each other.</exception>
    /// <exception cref="ToolException">
    /// There is no such formatter or deserializer, or the file of properties cannot be read.
    /// </exception>
    public IRecordFormatter CreateFormatter(ParsedOptions options, CliContext context)
    {
        var chosen = Deprecated.Choose(options, _formatterProperty, _property, context.Out, "Option", oldFirst: true);
        var properties = options.Text(_formatterConfig) is { } file ? PropertyList.ReadFile(file, context) : [];
        PropertyList.Add(properties, options.All(chosen));
        if (options.Text(_keyDeserializer) is { Length: > 0 } key)
            properties["key.deserializer"] = key;
        if (options.Text(_valueDeserializer) is { Length: > 0 } value)
            properties["value.deserializer"] = value;
        return RecordFormatters.Named(options.Text(_formatter)!, properties);
    }
}
