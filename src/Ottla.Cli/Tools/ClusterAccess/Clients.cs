using Ottla.Cli.Options;
using Ottla.Cli.Tools.Checkup;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Shares;
using Ottla.Client.Producing;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Security.Tls;

namespace Ottla.Cli.Tools.ClusterAccess;

/// <summary>Creates the Kafka clients that tools use.</summary>
internal static class Clients
{
    public static NetworkPlatform CreatePlatform(CliContext context) =>
        new(context.Transport, context.Time, context.Random);

    /// <summary>Reads a properties file, for tools that create their own clients and report their own waits.</summary>
    /// <exception cref="ToolException">The properties are invalid.</exception>
    public static ClientOptions CreateOptions(string bootstrapAddresses, string? file, CliContext context) =>
        CreateOptionsFrom(bootstrapAddresses, ReadProperties(file, context), context);

    public static Dictionary<string, string> ReadProperties(string? file, CliContext context) =>
        new(file is null ? [] : PropertyList.ReadFile(file, context));

    /// <summary>
    /// For a tool that needs the properties itself. Their file may be a pipe, which can be read only once.
    /// </summary>
    public static ClientOptions CreateOptionsFrom(
        string bootstrapAddresses,
        Dictionary<string, string> properties,
        CliContext context
    )
    {
        var settings = new Dictionary<string, string>(properties) { ["bootstrap.servers"] = bootstrapAddresses };
        return CreateClient(settings, context, (_, options) => options with { Waiting = null });
    }

    /// <exception cref="ToolException">The value is not a list of HOST:PORT.</exception>
    public static void CheckAddress(string bootstrapAddresses)
    {
        try
        {
            BootstrapServers.Parse(bootstrapAddresses);
        }
        catch (SettingException invalid)
        {
            throw new ToolException(invalid.Message);
        }
    }

    /// <summary>Creates an admin client that reports on standard error what it is waiting for.</summary>
    /// <param name="file">The client properties file, if any.</param>
    /// <param name="controllers">Whether the bootstrap nodes are controllers.</param>
    /// <param name="timeoutMs">Overrides `default.api.timeout.ms`.</param>
    /// <param name="onQuorumOutage">Called after reporting that the controllers have no quorum.</param>
    /// <exception cref="ToolException">The addresses or properties are invalid.</exception>
    public static AdminClient CreateAdmin(
        string bootstrapAddresses,
        string? file,
        CliContext context,
        bool controllers = false,
        long? timeoutMs = null,
        Action? onQuorumOutage = null
    ) =>
        CreateAdmin(
            bootstrapAddresses,
            file is null ? [] : PropertyList.ReadFile(file, context),
            context,
            controllers,
            timeoutMs,
            onQuorumOutage
        );

    /// <summary>Creates an admin client from properties that are already loaded.</summary>
    /// <exception cref="ToolException">The addresses or properties are invalid.</exception>
    public static AdminClient CreateAdmin(
        string bootstrapAddresses,
        Dictionary<string, string> loadedProperties,
        CliContext context,
        bool controllers = false,
        long? timeoutMs = null,
        Action? onQuorumOutage = null
    )
    {
        var properties = new Dictionary<string, string>(loadedProperties);
        properties[controllers ? "bootstrap.controllers" : "bootstrap.servers"] = bootstrapAddresses;
        if (timeoutMs is { } ms)
            properties["default.api.timeout.ms"] = ms.ToString(System.Globalization.CultureInfo.InvariantCulture);
        return CreateClient(properties, context, (_, options) =>
        {
            // The client calls Waiting with the reason when a request takes long. QuorumNotice prints that reason, and
            // also reports if the controllers have no quorum.
            var quorumNotice = new QuorumNotice(options, context, onQuorumOutage);
            return new AdminClient(options with { Waiting = quorumNotice.Waiting }, CreatePlatform(context));
        });
    }

    /// <exception cref="ToolException">A setting is not allowed.</exception>
    public static Producer CreateProducer(Dictionary<string, string> settings, CliContext context) =>
        CreateClient(settings, context, (values, options) =>
            new Producer(options, ProducerOptions.From(values), CreatePlatform(context))
        );

    /// <exception cref="ToolException">A setting is not allowed.</exception>
    public static Consumer CreateConsumer(Dictionary<string, string> settings, CliContext context) =>
        CreateClient(settings, context, (values, options) =>
        {
            var isGroupIdEmpty = values.Has("group.id") && values.TextOrNull("group.id") is null;
            if (isGroupIdEmpty)
                throw new SettingException(
                    "Invalid value for configuration group.id: it must not be empty. Name a group, or leave it out."
                );
            return new Consumer(options, ConsumerOptions.From(values), CreatePlatform(context));
        });

    /// <exception cref="ToolException">A setting is not allowed.</exception>
    public static ShareConsumer CreateShareConsumer(Dictionary<string, string> settings, CliContext context) =>
        CreateClient(settings, context, (values, options) =>
            new ShareConsumer(options, ShareConsumerOptions.From(values), CreatePlatform(context))
        );

    private static T CreateClient<T>(
        Dictionary<string, string> settings,
        CliContext context,
        Func<ClientSettings, ClientOptions, T> factory
    )
    {
        WarnOfMisspelledConfigs(settings, context);

        // Kafka's clients trim every value.
        var values = new ClientSettings(settings.ToDictionary(setting => setting.Key, setting => setting.Value.Trim()))
        {
            SecurityEnvironment = context.Security,
        };
        try
        {
            var options = ClientOptions.From(values) with
            {
                Waiting = reason => context.WriteNotice($"ottla: {reason}"),
            };
            return factory(values, options);
        }
        catch (SettingException invalid)
        {
            throw ToToolException(invalid, settings, context);
        }
    }

    private static void WarnOfMisspelledConfigs(Dictionary<string, string> settings, CliContext context)
    {
        foreach (var (name, value) in settings)
        {
            if (ClientConfigNames.SuggestCorrection(name) is { } suggestion)
                context.Warn(
                    $"{name} is not a client config and is ignored; did you mean {suggestion}?{OriginSuffix(name, value, context)}"
                );
        }
    }

    /// <summary>If the error names a setting that came from a file, the file and line are appended.</summary>
    private static ToolException ToToolException(
        SettingException invalid,
        Dictionary<string, string> settings,
        CliContext context
    )
    {
        var origin = settings
            .Where(setting => invalid.Message.Contains($"configuration {setting.Key}:", StringComparison.Ordinal))
            .Select(setting => OriginSuffix(setting.Key, setting.Value, context))
            .FirstOrDefault();
        return origin is null ? new ToolException(invalid.Message) : new InputFileException(invalid.Message + origin);
    }

    /// <summary>
    /// The file and line of a setting, to append to a message; null if the setting comes from the command line.
    /// </summary>
    private static string? OriginSuffix(string name, string value, CliContext context) =>
        context.FileProperties.TryGetValue(name, out var inFile) && inFile.Text == value ? $" ({inFile.Origin})" : null;

    /// <summary>
    /// Formats an error as `PROTOCOL_NAME: message`, because scripts search standard error for that name.
    /// </summary>
    public static string FormatError(BrokerException failed)
    {
        if (failed.InnerException is TlsException)
            return failed.Message;
        var name = failed.Code.ProtocolName();
        // In an authorization error, a readable sentence replaces the error's name inside the message.
        var message = failed.Code.IsDenial()
            ? failed.Message.Replace(name, failed.Code.UsualMessage(), StringComparison.Ordinal)
            : failed.Message;
        return message == name ? name : $"{name}: {message}";
    }
}
