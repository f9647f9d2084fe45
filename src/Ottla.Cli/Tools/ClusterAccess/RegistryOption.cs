using Ottla.Cli.Options;
using Ottla.Schemas.Remote;
using Ottla.Security.Settings;

namespace Ottla.Cli.Tools.ClusterAccess;

/// <summary>`--schema-registry` of the console producer and consumers.</summary>
internal sealed class RegistryOption(OptionParser parser, string effect)
{
    private readonly Option _url = parser.Value(
        "schema-registry",
        "String: URL",
        $"Ottla only: {effect} The client properties basic.auth.user.info, bearer.auth.token and schema.registry.ssl.* apply."
    );

    /// <summary>Null if the option is not given.</summary>
    /// <exception cref="ToolException">The URL or a property is invalid.</exception>
    public RegistryClient? CreateClient(
        ParsedOptions options,
        Dictionary<string, string> settings,
        CliContext context
    ) => options.Text(_url) is { } url ? CreateClient(url, settings, context) : null;

    /// <exception cref="ToolException">The URL or a property is invalid.</exception>
    public static RegistryClient CreateClient(string url, Dictionary<string, string> settings, CliContext context)
    {
        try
        {
            return new(
                RegistryEndpoint.From(url, settings.GetValueOrDefault, context.Security),
                Clients.CreatePlatform(context)
            );
        }
        catch (SecurityConfigException invalid)
        {
            throw new ToolException(invalid.Message);
        }
    }
}
