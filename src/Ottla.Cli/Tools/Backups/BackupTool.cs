using Ottla.Backup;
using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Runtime.Platform;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tools.Backups;

/// <summary>`ottla backup`: its options and actions.</summary>
internal sealed class BackupTool : OptionTool
{
    /// <summary>A throttled backup fetches one second's bytes at a time, but makes no smaller files than this.</summary>
    private const int FetchBytesMin = 64 << 10;

    private readonly TransferOptions _transfer;
    private readonly StoreOptions _store;
    private readonly Option _to;
    private readonly Option _from;
    private readonly Option _list;
    private readonly Option _verify;
    private readonly Option _prune;
    private readonly Option _keep;
    private readonly Option _backup;

    public BackupTool()
    {
        _transfer = new(Parser);
        _store = new(Parser);
        _to = Parser.Value("to", StoreOptions.Kind, "Make a backup in this store. Only records that it lacks are copied.");
        _from = Parser.Value("from", StoreOptions.Kind, "The store to list, verify or prune.");
        _list = Parser.Flag("list", "List the backups, or with --backup the topics of one.");
        _verify = Parser.Flag("verify", "Read every file and compare it with its checksum.");
        _prune = Parser.Flag("prune", "Delete old backups, and the files that only they need.");
        _keep = Parser.Value("keep", "Integer: count", "With --prune: how many backups to keep of each cluster and value of --topics.");
        _backup = Parser.Value("backup", "String: ID", "With --list or --verify: only this backup.");
        AddOutput();
    }

    protected override bool IsOurs => true;

    protected override string Purpose => "Saves the topics, group offsets, schemas, ACLs and quotas of an Ottla or Apache Kafka cluster "
        + "to a directory or a bucket. ottla restore brings them back with the same offsets.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        if (((Option[])[_to, _list, _verify, _prune]).Count(options.Has) != 1)
            throw new OptionException("Give exactly one of --to, --list, --verify and --prune.");
        options.Exclude(_to, _from, _keep, _backup);
        options.Exclude(_from, _transfer.Server, _transfer.Config, _transfer.Topics, _transfer.Registry);
        options.Exclude(_list, _keep, _transfer.Throttle);
        options.Exclude(_verify, _keep);
        options.Exclude(_prune, _backup, _transfer.Throttle);
        var report = new BackupReport(context);
        if (options.Has(_to))
        {
            report.Write(await Save(options, context));
            return 0;
        }

        options.Require(_from);
        using var store = _store.Open(options.Text(_from)!, mayCreate: false, options, context);
        try
        {
            if (options.Has(_list)) return await new BackupListing(store, context).Write(options.Text(_backup)) ? 0 : 1;
            if (options.Has(_verify)) return report.Write(await Verify(store, options, context)) ? 0 : 1;
            var keep = options.Int(_keep) ?? 0;
            if (keep < 1) throw new OptionException("--prune needs --keep with a count of at least 1.");
            report.Write(await new Pruning(store, context.Cancelled).Run(keep));
            return 0;
        }
        catch (BackupException failure)
        {
            throw new ToolException(BackupReport.Printable(failure.Message));
        }
    }

    private async Task<BackupResult> Save(ParsedOptions options, CliContext context)
    {
        options.Require(_transfer.Server);
        var topics = _transfer.Pattern(options);
        var rate = _transfer.BytesPerSecond(options);
        var fetchBytes = (int)Math.Clamp(rate ?? long.MaxValue, FetchBytesMin, FileBuffer.StepBytes);
        var cluster = _transfer.Connect(options, context);
        using var admin = cluster.Admin;
        using var store = _store.Open(options.Text(_to)!, mayCreate: true, options, context);
        using var meter = new TransferMeter(rate, context);
        try
        {
            var run = new BackupRun(admin, store, new(topics, cluster.Registry, meter.Report, fetchBytes), context.Cancelled);
            return await run.Run(Machine.NewRandom());
        }
        catch (Exception failure) when (failure is BackupException or BrokerException or RegistryException)
        {
            throw new ToolException($"{BackupReport.Printable(failure.Message)}\nThe backup has failed. Earlier backups are unchanged.");
        }
    }

    private async Task<List<VerifiedBackup>> Verify(BackupStore store, ParsedOptions options, CliContext context)
    {
        using var meter = new TransferMeter(_transfer.BytesPerSecond(options), context);
        return await new Verification(store, meter.Report, context.Cancelled).Run(options.Text(_backup));
    }
}
