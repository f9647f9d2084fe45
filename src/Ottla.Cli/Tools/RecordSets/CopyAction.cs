using Ottla.Cli.Options;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Masking;
using Ottla.RecordSets.Reading;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>`ottla records copy`. A dry run also reads, checks and masks every record, but sends none.</summary>
internal sealed class CopyAction(
    ParsedCommand command,
    RecordSelection selection,
    ClusterClients source,
    CliContext context
)
{
    private readonly bool _isDryRun = !command.Has(RecordsOptions.Execute);
    private readonly RecordMatcher _matcher = selection.CreateMatcher();
    private readonly Dictionary<string, Route> _routes = [];
    private SchemaIdCheck? _schemaIds;
    private RecordMask? _mask;
    private RecordSender<TopicPartition>? _sender;

    public async Task Run()
    {
        var maskedFields = ParseMaskedFields();
        using var other = ConnectToOtherCluster();
        var destination = other ?? source;
        await RefuseImplicitCopyOntoItself(other);
        var topics = await selection.DescribeTopics();
        var destinations = new Destinations(destination, command, context);
        foreach (var topic in topics)
            _routes[topic.Name] = await destinations.RouteOf(topic.Name, topic.Partitions.Count);
        var ranges = await FindRanges(topics);
        if (other is not null && !selection.IgnoresSchemaIds)
            _schemaIds = new SchemaIdCheck(other.Registry, selection.Formats);
        if (maskedFields.Count > 0)
        {
            var secret = MaskSecret.ReadOrCreate(command.Text(RecordsOptions.MaskSecret)!, _isDryRun, context);
            _mask = new RecordMask(maskedFields, new Pseudonyms(secret), source.Registry, selection.Formats);
            if (!command.Has(RecordsOptions.Resume))
                await RequireEachField(_mask, ranges);
        }

        await CopyAll(ranges, destination);
        destinations.PrintCounts(_isDryRun ? "Would copy" : "Copied", selection.TimesText);
        if (maskedFields.Count > 0)
            context.Out.WriteLine($"Masked fields: {string.Join(", ", maskedFields.Select(field => field.Name))}.");
        if (_isDryRun)
            context.Out.WriteLine("Nothing was written. Add --execute to copy.");
    }

    /// <summary>
    /// Reads until each field has occurred, before anything is written. A mistyped name would copy its values unmasked.
    /// </summary>
    private async Task RequireEachField(RecordMask mask, IReadOnlyList<OffsetRange> ranges)
    {
        using var progress = new Progress("checking the mask", "offsets", ranges.Sum(range => range.Length), context);
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(context.Cancelled);
        await using var consumer = source.CreateConsumer(selection.Isolation);
        var hasMatch = false;
        try
        {
            await source.CreateScan(consumer, ranges, progress.Report).Run(Check, enough.Token);
        }
        catch (OperationCanceledException) when (!context.Cancelled.IsCancellationRequested)
        {
            return;
        }

        if (hasMatch && mask.UnseenFields.Count > 0)
            throw new ToolException(
                $"No selected record has {string.Join(" or ", mask.UnseenFields.Select(field => field.Name))}. Correct the name, or leave it out. Nothing was written."
            );

        async ValueTask Check(ConsumedRecord record)
        {
            if (enough.IsCancellationRequested || !await _matcher.Matches(record, context.Cancelled))
                return;
            hasMatch = true;
            await mask.Apply(record, context.Cancelled);
            if (mask.UnseenFields.Count == 0)
                await enough.CancelAsync();
        }
    }

    private List<MaskedField> ParseMaskedFields()
    {
        List<MaskedField> fields =
        [
            .. Parse(RecordsOptions.Mask, isOptional: false),
            .. Parse(RecordsOptions.MaskIfPresent, isOptional: true),
        ];
        if (fields.Count == 0 && command.Has(RecordsOptions.MaskSecret))
            throw new ToolException("--mask-secret masks nothing by itself. Name the fields with --mask.");
        return fields;

        IEnumerable<MaskedField> Parse(CommandOption option, bool isOptional) =>
            command
                .All(option)
                .SelectMany(list => list.Split(',', StringSplitOptions.TrimEntries))
                .Select(name => MaskedField.Parse(name, isOptional));
    }

    private ClusterClients? ConnectToOtherCluster()
    {
        if (command.Has(RecordsOptions.ToServer))
            return ClusterClients.Connect(
                command,
                RecordsOptions.ToServer,
                RecordsOptions.ToConfig,
                RecordsOptions.ToRegistry,
                context
            );
        if (command.Has(RecordsOptions.ToConfig) || command.Has(RecordsOptions.ToRegistry))
            throw new ToolException("--to-command-config and --to-schema-registry need --to-bootstrap-server.");
        return null;
    }

    private async Task RefuseImplicitCopyOntoItself(ClusterClients? other)
    {
        if (command.Has(RecordsOptions.ToTopic))
            return;
        if (other is null)
            throw new ToolException("Name the destination with --to-topic, --to-bootstrap-server or both.");
        var from = await source.Admin.DescribeCluster(context.Cancelled);
        var to = await other.Admin.DescribeCluster(context.Cancelled);
        if (from.ClusterId == to.ClusterId)
            throw new ToolException(
                $"Both addresses belong to the cluster {to.ClusterId}. Name a topic with --to-topic."
            );
    }

    private async Task<IReadOnlyList<OffsetRange>> FindRanges(IReadOnlyList<TopicDescription> topics)
    {
        if (command.Text(RecordsOptions.Resume) is not { } text)
        {
            var lookup = await selection.FindRanges(topics);
            lookup.ThrowIfIncomplete();
            return lookup.Ranges;
        }

        var ranges = ResumePoint.Parse(text);
        var partitionCounts = topics.ToDictionary(topic => topic.Name, topic => topic.Partitions.Count);
        foreach (var partition in ranges.Select(range => range.Partition))
        {
            if (partition.Partition >= partitionCounts.GetValueOrDefault(partition.Topic))
                throw new ToolException($"--resume names {partition}, which is not in the selected topics.");
        }

        return ranges;
    }

    private async Task CopyAll(IReadOnlyList<OffsetRange> ranges, ClusterClients destination)
    {
        using var progress = new Progress(
            _isDryRun ? "checking" : "copying",
            "offsets",
            ranges.Sum(range => range.Length),
            context
        );
        await using var consumer = source.CreateConsumer(selection.Isolation);
        var scan = source.CreateScan(consumer, ranges, progress.Report);
        if (_isDryRun)
        {
            await scan.Run(CopyIfMatching, context.Cancelled);
            return;
        }

        await using var producer = destination.CreateProducer(command);
        _sender = new RecordSender<TopicPartition>(producer, context);
        if (await _sender.Complete(() => scan.Run(CopyIfMatching, context.Cancelled)) is not { } stop)
            return;
        var remaining = RemainingRanges(ranges, scan, _sender.FirstFailedPositions);
        throw new ToolException(
            $"{stop}\nTo continue, add this to the same command:{selection.FixedTimeOptions} --resume {ResumePoint.Format(remaining)}"
        );
    }

    /// <summary>A partition continues at its first unconfirmed record, or else at its first unread one.</summary>
    private static IEnumerable<OffsetRange> RemainingRanges(
        IReadOnlyList<OffsetRange> ranges,
        RecordScan scan,
        IReadOnlyDictionary<TopicPartition, long> firstFailedOffsets
    )
    {
        var unread = scan.Remaining.ToDictionary(range => range.Partition);
        foreach (var range in ranges)
        {
            if (firstFailedOffsets.TryGetValue(range.Partition, out var failed))
                yield return range with
                {
                    From = new Offset(failed),
                };
            else if (unread.TryGetValue(range.Partition, out var rest))
                yield return rest;
        }
    }

    private async ValueTask CopyIfMatching(ConsumedRecord record)
    {
        if (!await _matcher.Matches(record, context.Cancelled))
            return;
        var route = _routes[record.Topic];
        if (_schemaIds?.AppliesTo(record) == true)
            await VerifySchemaIds(record, route, _schemaIds);
        var copy = route.Add(_mask is null ? record : await _mask.Apply(record, context.Cancelled));
        if (_sender is not null)
            await _sender.Send(copy, new TopicPartition(record.Topic, record.Partition), record.Offset.Value);
    }

    private async ValueTask VerifySchemaIds(ConsumedRecord record, Route route, SchemaIdCheck check)
    {
        var origin = $"at offset {record.Offset} of {record.Topic}-{record.Partition}";
        try
        {
            var atSource = await SchemaFingerprints.Find(record, selection.Formats, source.Registry, context.Cancelled);
            await check.Verify(record, origin, atSource, route.Topic, context.Cancelled);
        }
        catch (RegistryException failure)
        {
            selection.StopUnlessIgnored($"The schema ID {origin} cannot be looked up at the source. {failure.Message}");
        }
    }
}
