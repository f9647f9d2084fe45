using System.Runtime.ExceptionServices;
using Ottla.Backup.Format;
using Ottla.Backup.Storage;
using Ottla.Cli.Options;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Platform;
using Ottla.Tiering.Stores;

namespace Ottla.Cli.Tools.Backups;

/// <summary>
/// Opens the backup store, the directory or S3 bucket that `--to` or `--from` names. There are no options for S3
/// credentials: the AWS SDK finds them itself, which keeps them off the command line.
/// </summary>
internal sealed class StoreOptions(OptionParser parser)
{
    public const string ValueDescription = "String: DIR or s3://BUCKET/PREFIX";

    private const string Scheme = "s3://";

    private readonly Option _endpoint = parser.Value(
        "s3-endpoint",
        "String: URL",
        "The URL of an S3-compatible server. Defaults to AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or Amazon S3."
    );

    public BackupStore Open(string location, bool mayCreate, ParsedOptions options, CliContext context)
    {
        if (location.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
            return OpenBucket(location[Scheme.Length..], options, context);
        if (string.IsNullOrWhiteSpace(location) || location.Contains("://", StringComparison.Ordinal))
            throw new OptionException($"'{location}' is neither a directory nor s3://BUCKET/PREFIX.");
        if (options.Has(_endpoint))
            throw new OptionException("--s3-endpoint has no effect on a directory.");
        var root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(location));
        try
        {
            if (!context.Files.DirectoryExists(root))
                CreatePrivateDirectory(root, mayCreate, context);
            if (mayCreate)
                CreateFolders(root, context);
        }
        catch (IOException failure)
        {
            throw new ToolException($"Cannot use the directory {root}: {failure.Message}");
        }

        return new(
            new DirectoryStore(context.Files, root, PoolScheduler.Shared, ExceptionDispatchInfo.Throw),
            "",
            context.Time
        );
    }

    /// <summary>
    /// Creates a directory that only its owner can access. The parent is not created, because a missing parent can be a
    /// missing mount.
    /// </summary>
    private static void CreatePrivateDirectory(string root, bool mayCreate, CliContext context)
    {
        if (!mayCreate || Path.GetDirectoryName(root) is not { } parent)
            throw new ToolException($"The directory {root} does not exist.");
        if (!context.Files.DirectoryExists(parent))
            throw new ToolException($"The directory {parent} does not exist.");
        context.Files.CreateDirectory(root);
        context.Files.RestrictToOwner(root);
        context.Files.FlushDirectory(parent);
    }

    /// <summary>
    /// Creates the store's folders with owner-only access, because an existing root is often readable by all. Existing
    /// folders keep their permissions.
    /// </summary>
    private static void CreateFolders(string root, CliContext context)
    {
        string[] folders = [StoredFile.Folder, BackupStore.ManifestsFolder, BackupStore.CheckpointsFolder];
        foreach (var folder in folders)
        {
            var path = Path.Combine(root, folder.TrimEnd('/'));
            if (!context.Files.DirectoryExists(path))
                CreatePrivateDirectory(path, mayCreate: true, context);
        }
    }

    private BackupStore OpenBucket(string path, ParsedOptions options, CliContext context)
    {
        var parts = path.TrimEnd('/').Split('/');
        if (parts.Any(part => part is "" or "." or ".."))
            throw new OptionException($"'{Scheme}{path}' is not s3://BUCKET/PREFIX.");
        var url = options.Text(_endpoint) ?? Variable("AWS_ENDPOINT_URL_S3") ?? Variable("AWS_ENDPOINT_URL");
        var endpoint = url is null ? null : ParseEndpoint(url);
        var settings = new S3Settings
        {
            Bucket = parts[0],
            Endpoint = endpoint,
            UsesPathStyle = endpoint is not null,
            Region = Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION"),
        };
        var openBucket = context.OpenBucket ?? throw new ToolException("This program has no S3 client.");
        var keyPrefix = string.Concat(parts.Skip(1).Select(part => part + "/"));
        return new(openBucket(settings, ExceptionDispatchInfo.Throw), keyPrefix, context.Time);

        string? Variable(string name) =>
            context.Variables.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;
    }

    private static Uri ParseEndpoint(string url)
    {
        if (Uri.TryCreate(url, UriKind.Absolute, out var endpoint) && endpoint.Scheme is ("http" or "https"))
            return endpoint;

        throw new OptionException("The S3 endpoint must be a URL that starts with http:// or https://.");
    }
}
