using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker;
using Ottla.Cli.Options;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Log;
using Ottla.MetricRules;
using Ottla.NodeHttp;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;
using Ottla.Security.Settings;

namespace Ottla.NodeStartup;

/// <summary>
/// Finds every reason for which `ottla start` would refuse a command line. A refusal and `ottla migration-check` both
/// print its result.
/// </summary>
internal static class StartReviewer
{
    /// <exception cref="ToolException">The arguments are invalid, or the properties file cannot be read.</exception>
    public static Task<StartReview> Review(string[] args)
    {
        var arguments = StartArguments.Read(args, new OsFileSystem(), Variables.OfProcess(), out var problem);
        return Review(arguments ?? throw new ToolException(problem!));
    }

    public static async Task<StartReview> Review(StartArguments arguments)
    {
        using var transport = new OsTransport();
        var host = new BrokerHost(
            new OsFileSystem(),
            transport,
            TimeProvider.System,
            Machine.NewRandom(),
            NullLoggerFactory.Instance,
            Fault: static _ => { }
        )
        {
            OpenFilesMax = ProcessLimits.OpenFiles(),
            SystemProperties = SystemProperties.Parse(arguments.JavaOptions),
            Variables = Variables.OfProcess(),
        };

        var formatsIfNeeded = arguments.HasNoPropertiesFile || arguments.Container is not null;
        var review = await StartValidation.Run(arguments.Loaded, host, formatsIfNeeded);
        review.Errors.AddRange(arguments.Container?.Errors ?? []);
        review.Warnings.AddRange(arguments.Container?.Notes ?? []);
        if (arguments.Loaded.Draft is not { } settings)
            return review;

        if (await NodeWeb.FindError(settings, host) is { } webError)
            review.Errors.Add(webError);
        if (settings.Node.Metrics.RulesFile is { } rulesPath)
        {
            var rulesFile = RulesFile.Load(rulesPath, host.Files);
            review.Errors.AddRange(rulesFile.Errors);
            review.Warnings.AddRange(rulesFile.Warnings);
            if (settings.Node.HttpListener is null)
                review.Warnings.Add(RulesStart.NoListenerWarning);
        }

        review.Errors.AddRange(FindUnwritablePaths(settings, host.Files));
        return review;
    }

    /// <summary>A start does without a log directory that it cannot write, but not without these paths.</summary>
    private static IEnumerable<string> FindUnwritablePaths(BrokerSettings settings, IFileSystem files)
    {
        var node = settings.Node;
        List<string> required = [node.MetadataLogDir, Path.Combine(node.MetadataLogDir, ".lock")];
        if (node.LogDirs.All(WriteAccess.IsDenied))
            required.AddRange(node.LogDirs);

        var denied = required.Distinct().Where(WriteAccess.IsDenied).ToList();
        if (denied.Count == 0)
            denied = FindDeniedInMetadataLog(node, files);
        if (denied.Count > 0)
            yield return DescribeDenial(string.Join(", ", denied));

        var config = settings.Config.Static;
        if (!AuditSettings.IsEnabled(config) || AuditSettings.FileOf(config) is not { } auditFile)
            yield break;

        var existingPart = ExistingPartOf(Path.GetFullPath(auditFile), files);
        if (WriteAccess.IsDenied(existingPart))
            yield return $"{AuditSettings.FileName}={auditFile}: {DescribeDenial(existingPart)}";
    }

    private static string DescribeDenial(string paths) =>
        $"User {Environment.UserName} may not write to {paths}. "
        + "Use the account of the node's service, or give this user access.";

    private static List<string> FindDeniedInMetadataLog(NodeSettings node, IFileSystem files)
    {
        try
        {
            return WriteAccess.FindDenied(Path.Combine(node.MetadataLogDir, MetadataLog.DirectoryName), files);
        }
        catch (IOException)
        {
            // A node that has never run has no metadata log.
            return [];
        }
    }

    private static string ExistingPartOf(string path, IFileSystem files)
    {
        try
        {
            while (files.Status(path) is null && Path.GetDirectoryName(path) is { } parent)
                path = parent;
        }
        catch (IOException)
        {
            // A folder on the way may not be entered, so writing to this path is denied too.
        }

        return path;
    }
}
