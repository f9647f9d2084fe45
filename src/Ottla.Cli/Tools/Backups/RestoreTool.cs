using Ottla.Backup;
using Ottla.Backup.Restoring;
using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Backups;

/// <summary>`ottla restore`: its options. <see cref="RestoreRun"/> does the work.</summary>
internal sealed class RestoreTool : OptionTool
{
    private readonly TransferOptions _transferOptions;
    private readonly StoreOptions _storeOptions;
    private readonly Option _from;
    private readonly Option _backupId;
    private readonly Option _until;
    private readonly Option _rename;
    private readonly Option _replicationFactor;
    private readonly Option _skip;
    private readonly Option _only;
    private readonly Option _skipDamaged;
    private readonly Option _applyConfigs;
    private readonly Option _dryRun;

    public RestoreTool()
    {
        _transferOptions = new(Parser);
        _storeOptions = new(Parser);
        _from = Parser.Value(
            "from",
            StoreOptions.ValueDescription,
            "The store that has the backup. " + StoreOptions.Forms,
            required: true
        );
        _backupId = Parser.Value(
            "backup",
            "String: ID",
            "The backup to restore. Defaults to the newest, or the best one for --until."
        );
        _until = Parser.Value(
            "until",
            "String: time",
            "Stop each partition before its first record after this time, such as "
                + "2026-01-31T14:30:00+01:00 or milliseconds since 1970. A time without a zone is in UTC."
        );
        _rename = Parser.Value("rename", "String: OLD=NEW", "Restore a topic under another name. Can be repeated.");
        _replicationFactor = Parser.Value(
            "replication-factor",
            "Integer: replicas",
            "For all restored topics. Defaults to the original one, or the number of brokers if that is smaller."
        );
        _skip = Parser.Value(
            "skip",
            "String: parts",
            "Leave out some of groups, schemas, acls and quotas, separated by commas."
        );
        _only = Parser.Value(
            "only",
            "String: parts",
            "Restore no records, but only some of groups, schemas, acls and quotas."
        );
        _skipDamaged = Parser.Flag(
            "skip-damaged",
            "Leave a gap for each damaged or missing data file, and restore the rest."
        );
        _applyConfigs = Parser.Flag(
            "apply-configs",
            "After a restore: set the retention, min.insync.replicas and tiering that the topics had in --backup."
        );
        _dryRun = Parser.Flag("dry-run", "Check everything, list the offset ranges and sizes, and change nothing.");
        AddOutputOption();
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Restores topics from a backup with their original offsets, and their groups and schemas. "
        + "It never writes to an existing topic. Run the same command again to resume after an interruption.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_transferOptions.Server, _from);
        options.RejectCombination(_only, _skip, _skipDamaged, _replicationFactor, _applyConfigs);

        // A restore creates topics with unlimited retention, and --apply-configs later sets the original values. A
        // backup that was made in between has saved the unlimited retention, so the newest backup is not a safe default
        // and --backup is required.
        if (options.Has(_applyConfigs))
            options.Require(_backupId);
        try
        {
            return await Restore(options, context) ? 0 : 1;
        }
        catch (BackupException failure)
        {
            throw new ToolException(BackupReport.Printable(failure.Message));
        }
        catch (OperationCanceledException) when (context.Cancelled.IsCancellationRequested)
        {
            throw new ToolException("The restore was interrupted. Run the same command again to resume it.");
        }
    }

    private static List<RestorePart> ParseParts(Option option, ParsedOptions options) =>
        [.. options.All(option).SelectMany(list => list.Split(',')).Select(name => ParsePart(name, option))];

    private static RestorePart ParsePart(string name, Option option) =>
        name.Trim().ToLowerInvariant() switch
        {
            "groups" => RestorePart.Groups,
            "schemas" => RestorePart.Schemas,
            "acls" => RestorePart.Acls,
            "quotas" => RestorePart.Quotas,
            _ => throw new OptionException($"--{option.Name} takes groups, schemas, acls or quotas, not '{name}'."),
        };

    /// <summary>Returns false if a topic has rejected its configs with --apply-configs. Other failures throw.</summary>
    private async Task<bool> Restore(ParsedOptions options, CliContext context)
    {
        var replicationFactor = options.Int(_replicationFactor);
        if (replicationFactor is < 1 or > short.MaxValue)
            throw new OptionException("--replication-factor must be from 1 to 32767.");
        using var meter = new TransferMeter(_transferOptions.BytesPerSecond(options), context);
        var cluster = _transferOptions.Connect(options, context);
        using var admin = cluster.Admin;
        var restoreOptions = new RestoreOptions(cluster.Registry, meter.Report)
        {
            BackupId = options.Text(_backupId),
            Topics = TransferOptions.Pattern(_transferOptions.Topics.Pattern(options)),
            ExcludedTopics = TransferOptions.Pattern(options.Text(_transferOptions.Excluded)),
            Renames = ParseRenames(options),
            UntilMs = options.Text(_until) is { } time ? UntilTime.ParseMs(time) : null,
            ReplicationFactor = (short?)replicationFactor,
            SkippedParts = ParseParts(_skip, options),
            OnlyParts = ParseParts(_only, options),
            SkipsDamaged = options.Has(_skipDamaged),
            IsDryRun = options.Has(_dryRun),
        };
        using var store = _storeOptions.Open(options.Text(_from)!, mayCreate: false, options, context);
        var report = new BackupReport(context);
        if (options.Has(_applyConfigs))
        {
            var manifest = await new BackupSelector(store, restoreOptions, [], context.Cancelled).Choose(
                new HashSet<string>()
            );
            var configResults = await ConfigRestore.Run(admin, manifest, restoreOptions, context.Cancelled);
            return report.WriteConfigs(configResults, restoreOptions.IsDryRun);
        }

        var result = await new RestoreRun(admin, store, restoreOptions, context.Cancelled).Run();
        report.WriteRestore(result, restoreOptions.IsDryRun);
        return true;
    }

    private Dictionary<string, string> ParseRenames(ParsedOptions options)
    {
        var renames = new Dictionary<string, string>();
        foreach (var text in options.All(_rename).SelectMany(list => list.Split(',')))
        {
            if (text.Split('=', StringSplitOptions.TrimEntries) is not [{ Length: > 0 } old, { Length: > 0 } name])
                throw new OptionException($"--rename takes OLD=NEW, not '{text}'.");
            if (!renames.TryAdd(old, name))
                throw new OptionException($"--rename names {old} twice.");
        }

        return renames;
    }
}
