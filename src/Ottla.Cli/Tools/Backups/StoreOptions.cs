using System.Runtime.ExceptionServices;
using Ottla.Backup.Format;
using Ottla.Backup.Storage;
using Ottla.Cli.Options;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Runtime.Platform;
using Ottla.Tiering.Stores;

namespace Ottla.Cli.Tools.Backups;

/// <summary>
/// Opens the backup store: the directory, S3 bucket or Azure container that `--to` or `--from` names. Credentials come
/// from the environment, which keeps them off the command line.
/// </summary>
internal sealed class StoreOptions(OptionParser parser)
{
    public const string ValueDescription = "String: store";
    public const string Forms = $"A store is a directory, {S3Form} or {AzureForm}.";

    private const string S3Form = "s3://BUCKET/PREFIX";
    private const string AzureForm = "az://CONTAINER/PREFIX";

    private readonly Option _s3Endpoint = parser.Value(
        "s3-endpoint",
        "String: URL",
        "The URL of an S3-compatible server. Defaults to AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or Amazon S3."
    );

    private readonly Option _azureEndpoint = parser.Value(
        "azure-endpoint",
        "String: URL",
        "The URL of an Azure storage account. Defaults to AZURE_STORAGE_SERVICE_ENDPOINT, "
            + "or AZURE_STORAGE_ACCOUNT in Azure's public cloud."
    );

    public BackupStore Open(string location, bool mayCreate, ParsedOptions options, CliContext context)
    {
        var isS3 = location.StartsWith("s3://", StringComparison.OrdinalIgnoreCase);
        var isAzure = location.StartsWith("az://", StringComparison.OrdinalIgnoreCase);
        var isDirectory = !string.IsNullOrWhiteSpace(location) && !location.Contains("://", StringComparison.Ordinal);
        if (!isS3 && !isAzure && !isDirectory)
            throw new OptionException(
                $"'{Secrets.Redact(location)}' is neither a directory nor {S3Form} or {AzureForm}."
            );
        if (!isS3 && options.Has(_s3Endpoint))
            throw new OptionException($"--s3-endpoint has no effect without {S3Form}.");
        if (!isAzure && options.Has(_azureEndpoint))
            throw new OptionException($"--azure-endpoint has no effect without {AzureForm}.");
        // Every store needs it, for the checksum of a manifest.
        if (OpenSsl.IsMissing)
            throw new ToolException(OpenSsl.Advice);
        if (isDirectory)
            return OpenDirectory(location, mayCreate, context);

        var parts = location.Split("://", 2)[1].TrimEnd('/').Split('/');
        // A SAS token after the address would become part of every key.
        var hasQuery = isAzure && location.Contains('?', StringComparison.Ordinal);
        if (hasQuery || parts.Any(part => part is "" or "." or ".."))
            throw new OptionException($"'{Secrets.Redact(location)}' is not {(isS3 ? S3Form : AzureForm)}.");

        var store = isS3 ? OpenBucket(parts[0], options, context) : OpenContainer(parts[0], options, context);
        var keyPrefix = string.Concat(parts.Skip(1).Select(part => part + "/"));
        return new(store, keyPrefix, context.Time) { Waiting = context.Warn };
    }

    private static BackupStore OpenDirectory(string location, bool mayCreate, CliContext context)
    {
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

    private IObjectStore OpenBucket(string bucket, ParsedOptions options, CliContext context)
    {
        var url = options.Text(_s3Endpoint)
            ?? Variable(context, "AWS_ENDPOINT_URL_S3")
            ?? Variable(context, "AWS_ENDPOINT_URL");
        var endpoint = url is null ? null : ParseEndpoint(url);
        var settings = new S3Settings
        {
            Bucket = bucket,
            Endpoint = endpoint,
            UsesPathStyle = endpoint is not null,
            Region = Variable(context, "AWS_REGION") ?? Variable(context, "AWS_DEFAULT_REGION"),
        };
        var openBucket = context.OpenBucket ?? throw new ToolException("This program has no S3 client.");
        return openBucket(settings, ExceptionDispatchInfo.Throw);
    }

    private IObjectStore OpenContainer(string container, ParsedOptions options, CliContext context)
    {
        if (!AzureSettings.IsContainerName(container))
            throw new OptionException($"The address is not {AzureForm}: {AzureSettings.ContainerNameRule}.");

        var reader = new AzureSettingsReader(Read, NameOf, Reject);
        if (!reader.HasCredential && Variable(context, "AZURE_FEDERATED_TOKEN_FILE") is null)
        {
            var names = string.Join(", ", AzureSetting.Credentials.Select(NameOf));
            throw new ToolException($"There is no Azure credential. Set one of these environment variables: {names}.");
        }

        return context.OpenContainer(reader.Read(container)!, context.Security);

        bool IsOption(AzureSetting setting) => setting == AzureSetting.Endpoint && options.Has(_azureEndpoint);

        string NameOf(AzureSetting setting) => IsOption(setting) ? "--azure-endpoint" : setting.Variable;

        string? Read(AzureSetting setting) =>
            IsOption(setting) ? options.Text(_azureEndpoint) : Variable(context, setting.Variable);

        void Reject(AzureSetting setting, string reason) =>
            throw new ToolException(
                $"{NameOf(setting)} is {(Read(setting) is null ? "not set" : "invalid")}: {reason}."
            );
    }

    private static string? Variable(CliContext context, string name) =>
        context.Variables.GetValueOrDefault(name)?.Trim() is { Length: > 0 } value ? value : null;

    private static Uri ParseEndpoint(string url)
    {
        if (Uri.TryCreate(url, UriKind.Absolute, out var endpoint) && endpoint.Scheme is ("http" or "https"))
            return endpoint;

        throw new OptionException("The S3 endpoint must be a URL that starts with http:// or https://.");
    }
}
