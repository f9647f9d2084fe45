using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Client.Producing;
using Ottla.RecordSets.Files;
using Ottla.RecordSets.Reading;
using Ottla.Runtime.Files;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>
/// `ottla records import`. It checks a whole file before it writes the first record. Standard input can be read only
/// once, so an invalid line there stops the import after the lines before it.
/// </summary>
internal sealed class ImportAction(
    ParsedCommand command,
    RecordSelection selection,
    ClusterClients cluster,
    CliContext context
)
{
    private readonly string _path = command.Text(RecordsOptions.ImportFile)!;
    private readonly int _firstLine = command.Has(RecordsOptions.FromLine) ? command.Int(RecordsOptions.FromLine) : 1;
    private readonly RecordMatcher _matcher = selection.CreateMatcher();
    private readonly SchemaIdCheck _schemaIds = new(cluster.Registry, selection.Formats);

    /// <summary>The first line that has not been handled.</summary>
    private long _nextLine;
    private bool _hasSelectedTopic;

    private bool IsStandardInput => _path == RecordsOptions.StandardInput;

    private string InputName => IsStandardInput ? "standard input" : _path;

    public async Task Run()
    {
        var isDryRun = !command.Has(RecordsOptions.Execute);
        var destinations = CreateDestinations();
        if (isDryRun || !IsStandardInput)
            await ReadAll(destinations, sender: null);
        if (!isDryRun)
        {
            destinations = CreateDestinations();
            await WriteAll(destinations);
        }

        if (selection.NamesTopics && !_hasSelectedTopic)
            throw new ToolException(
                $"No line of {InputName} has a selected topic. --topic selects lines, and --to-topic names the destination."
            );
        destinations.PrintCounts(isDryRun ? "Would import" : "Imported", selection.TimesText);
        if (isDryRun)
            context.Out.WriteLine("Nothing was written. Add --execute to import.");
    }

    private Destinations CreateDestinations() => new(cluster, command, context);

    private async Task WriteAll(Destinations destinations)
    {
        await using var producer = cluster.CreateProducer(command);
        var sender = new RecordSender<string>(producer, context);
        if (await sender.Complete(() => ReadAll(destinations, sender)) is not { } stop)
            return;
        var line = sender.FirstFailedPositions.GetValueOrDefault(_path, _nextLine);
        throw new ToolException(
            $"{stop}\nTo continue, add this to the same command:{selection.FixedTimeOptions} --from-line {line}"
        );
    }

    /// <param name="sender">Null only checks and counts the records.</param>
    private async Task ReadAll(Destinations destinations, RecordSender<string>? sender)
    {
        _nextLine = _firstLine;
        try
        {
            using var file = IsStandardInput ? null : context.Files.Open(_path, OpenFor.Reading);
            await using var stream = file is null ? null : new StorageFileStream(file);
            var lines = stream is null ? context.InputLines : new LineReader(stream);
            using var progress = new Progress(
                sender is null ? "checking" : "importing",
                stream is null ? "lines" : "bytes",
                file?.Length,
                context
            );
            while (await lines.ReadBytes(context.Cancelled) is { } line)
            {
                if (lines.LineNumber < _firstLine)
                    continue;
                if (await ToRecord(line, lines.LineNumber, destinations) is { } record && sender is not null)
                    await sender.Send(record, _path, lines.LineNumber);
                _nextLine = lines.LineNumber + 1;
                progress.Report(stream?.TransferredBytes ?? lines.LineNumber);
            }

            // The reader returns null after a cancellation too.
            context.Cancelled.ThrowIfCancellationRequested();
        }
        catch (TextFormatException invalid)
        {
            throw new InputFileException(InputName, invalid.Line, invalid.Message);
        }
        catch (Exception unreadable) when (unreadable is IOException or NotSupportedException)
        {
            throw new InputFileException(
                $"Cannot read {InputName}: {unreadable.Message.TrimEnd('.')}. For a pipe, use --file -."
            );
        }
    }

    /// <summary>Returns null for an empty line, and for a record that is not selected.</summary>
    private async ValueTask<ProducerRecord?> ToRecord(byte[] line, int lineNumber, Destinations destinations)
    {
        if (Parse(line, lineNumber) is not { Record: var record, Labels: var labels } exported)
            return null;
        if (labels.Topic is null && !command.Has(RecordsOptions.ToTopic))
            throw new TextFormatException(lineNumber, "the record has no topic. Name one with --to-topic");
        if (selection.NamesTopics && !selection.HasTopic(record.Topic))
            return null;
        _hasSelectedTopic = true;
        if (!await _matcher.Matches(record, context.Cancelled))
            return null;
        var route = await destinations.RouteOf(record.Topic, labels.PartitionCount);
        if (!selection.IgnoresSchemaIds && _schemaIds.AppliesTo(record))
            await _schemaIds.Verify(
                record,
                $"in line {lineNumber} of {InputName}",
                labels.Schemas,
                route.Topic,
                context.Cancelled
            );
        return route.Add(record, exported.HasTimestamp);
    }

    private static ExportedRecord? Parse(ReadOnlyMemory<byte> line, int lineNumber)
    {
        // Files that were concatenated have a byte order mark at the start of each part.
        var byteOrderMark = "\uFEFF"u8;
        if (line.Span.StartsWith(byteOrderMark))
            line = line[byteOrderMark.Length..];
        try
        {
            return line.Span.Trim(" \t"u8).IsEmpty ? null : ExportedRecord.Parse(line);
        }
        catch (InvalidDataException invalid)
        {
            throw new TextFormatException(lineNumber, invalid.Message);
        }
    }
}
