using Ottla.Backup;
using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Runtime.Platform;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tools.Backups;

/// <summary>
/// `ottla backup` creates a backup (--to), or lists, verifies, prunes or checks the age of existing backups (--from).
/// </summary>
/// <remarks>
/// Backups are kept in a store, which is a directory or a bucket. The exit status is 1 if a new backup is partial
/// or a check fails.
/// </remarks>
internal sealed class BackupTool : OptionTool
{
    /// <summary>
    /// The minimum fetch size. A throttled backup fetches one second's worth of bytes at a time, which at a very low
    /// rate would produce tiny files.
    /// </summary>
    private const int FetchBytesMin = 64 << 10;

    private readonly TransferOptions _transferOptions;
    private readonly StoreOptions _storeOptions;
    private readonly Option _to;
    private readonly Option _acceptLoss;
    private readonly Option _from;
    private readonly Option _list;
    private readonly Option _verify;
    private readonly Option _prune;
    private readonly PruneOptions _pruneOptions;
    private readonly Option _maxAge;
    private readonly Option _backupId;

    public BackupTool()
    {
        _transferOptions = new(Parser);
        _storeOptions = new(Parser);
        _to = Parser.Value(
            "to",
            StoreOptions.ValueDescription,
            "Make a backup in this store. Only records that it lacks are copied. " + StoreOptions.Forms
        );
        _acceptLoss = Parser.Flag(
            "accept-loss",
            "With --to: give up what this user may no longer read, and offsets for which a leader keeps returning no "
                + "records. Later backups are complete without them."
        );
        _from = Parser.Value("from", StoreOptions.ValueDescription, "The store to list, verify or prune.");
        _list = Parser.Flag("list", "List the backups, or with --backup the topics of one.");
        _verify = Parser.Flag("verify", "Read every file and compare it with its checksum.");
        _prune = Parser.Flag("prune", "Delete old backups, and the files that only they need.");
        _pruneOptions = new(Parser);
        _maxAge = Parser.Value(
            "max-age",
            "Long: seconds",
            "Show the age of the last complete backup of each cluster and selection of topics, and exit with 1 if one is older. "
                + "With --topics or --exclude-topics, check only the backups that were made with those values."
        );
        _backupId = Parser.Value("backup", "String: ID", "With --list or --verify: only this backup.");
        AddOutputOption();
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Saves the topics, group offsets, schemas, ACLs and quotas of an Ottla or Apache Kafka cluster "
        + "to a directory or a bucket. ottla restore brings them back with the same offsets.";

    protected override bool UsesCluster(ParsedOptions options) => options.Has(_to);

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        ValidateOptions(options);
        var report = new BackupReport(context);
        if (options.Has(_to))
        {
            var result = await CreateBackup(options, context);
            report.WriteBackup(result);
            return result.Manifest.IsPartial ? 1 : 0;
        }

        options.Require(_from);
        using var store = _storeOptions.Open(options.Text(_from)!, mayCreate: false, options, context);
        try
        {
            if (options.Has(_list))
                return await new BackupListing(store, context).WriteBackups(options.Text(_backupId)) ? 0 : 1;
            if (options.Has(_verify))
                return report.WriteVerification(await Verify(store, options, context)) ? 0 : 1;
            if (options.Long(_maxAge) is { } seconds)
            {
                var selection = (_transferOptions.Topics.Pattern(options), options.Text(_transferOptions.Excluded));
                return await new BackupListing(store, context).WriteAndCheckAges(seconds, selection) ? 0 : 1;
            }

            // The remaining action is --prune.
            var isDryRun = options.Has(_pruneOptions.DryRun);
            var pruned = await new BackupPruner(store, context.Cancelled).Run(_pruneOptions.Policy(options), isDryRun);
            report.WritePruning(pruned, isDryRun);
            return 0;
        }
        catch (BackupException failure)
        {
            throw new ToolException(BackupReport.Printable(failure.Message));
        }
    }

    /// <summary>Requires exactly one action, and rejects the options that would have no effect on it.</summary>
    private void ValidateOptions(ParsedOptions options)
    {
        Option[] actions = [_to, _list, _verify, _prune, _maxAge];
        if (actions.Count(options.Has) != 1)
            throw new OptionException("Give exactly one of --to, --list, --verify, --prune and --max-age.");

        options.RejectCombination(_to, _from, _backupId);
        options.RejectCombination(_from, _acceptLoss);

        // The actions with --from use only the store, not a cluster. Of these, only --max-age selects topics.
        options.RejectCombination(_from, _transferOptions.Server, _transferOptions.Config, _transferOptions.Registry);
        if (!options.Has(_maxAge))
            options.RejectCombination(_from, [.. _transferOptions.Topics.AllOptions, _transferOptions.Excluded]);

        options.RejectCombination(_list, _transferOptions.Throttle);
        options.RejectCombination(_maxAge, _backupId, _transferOptions.Throttle);

        Option[] actionsExceptPrune = [_to, _list, _verify, _maxAge];
        foreach (var action in actionsExceptPrune)
            options.RejectCombination(action, _pruneOptions.All);

        options.RejectCombination(_prune, _backupId, _transferOptions.Throttle);
    }

    private async Task<BackupResult> CreateBackup(ParsedOptions options, CliContext context)
    {
        options.Require(_transferOptions.Server);
        var topics = TransferOptions.Pattern(_transferOptions.Topics.Pattern(options));
        var excluded = TransferOptions.Pattern(options.Text(_transferOptions.Excluded));
        var bytesPerSecond = _transferOptions.BytesPerSecond(options);
        var fetchBytes = (int)Math.Clamp(bytesPerSecond ?? long.MaxValue, FetchBytesMin, FileBuffer.TargetReadBytes);
        var cluster = _transferOptions.Connect(options, context);
        using var admin = cluster.Admin;
        using var store = _storeOptions.Open(options.Text(_to)!, mayCreate: true, options, context);
        using var meter = new TransferMeter(bytesPerSecond, context);
        try
        {
            var settings = new BackupOptions(topics, cluster.Registry, meter.Report, fetchBytes)
            {
                Excluded = excluded,
                AcceptsLoss = options.Has(_acceptLoss),
            };
            return await new BackupRun(admin, store, settings, context.Cancelled).Run(Machine.NewRandom());
        }
        catch (Exception failure) when (failure is BackupException or BrokerException or RegistryException)
        {
            throw new ToolException(
                $"{BackupReport.Printable(failure.Message)}\nThe backup has failed. Earlier backups are unchanged."
            );
        }
    }

    private async Task<List<VerifiedBackup>> Verify(BackupStore store, ParsedOptions options, CliContext context)
    {
        using var meter = new TransferMeter(_transferOptions.BytesPerSecond(options), context);
        return await new Verification(store, meter.Report, context.Cancelled).Run(options.Text(_backupId));
    }
}
