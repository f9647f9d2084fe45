using System.IO.Pipelines;
using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.RecordSets;
using Ottla.RecordSets.Files;
using Ottla.RecordSets.Reading;
using Ottla.Runtime.Files;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>`ottla records export`. A file gets its name only once it is complete.</summary>
internal sealed class ExportAction(
    ParsedCommand command,
    RecordSelection selection,
    ClusterClients cluster,
    CliContext context
)
{
    private const int BufferBytes = 256 << 10;

    public async Task Run()
    {
        var path = command.Text(RecordsOptions.ExportFile);
        if (path is not null && context.Files.Status(path) is not null)
            throw new ToolException($"{path} exists already. Delete it, or choose another name.");
        var topics = await selection.DescribeTopics();
        var lookup = await selection.FindRanges(topics);
        RecordExport export;
        try
        {
            lookup.ThrowIfIncomplete();
            export = path is null
                ? await WriteTo(context.Output, topics, lookup)
                : await WriteFile(path, topics, lookup);
        }
        catch (Exception failure)
            when (failure is RecordSetException or BrokerException or IOException or OperationCanceledException)
        {
            var cause =
                failure is OperationCanceledException
                    ? "The export was interrupted."
                    : $"{failure.Message.TrimEnd('.')}.";
            throw new ToolException(
                $"{cause} {(path is null ? "The output is incomplete" : $"{path} was not created")}."
            );
        }

        context.Flush();
        if (export.SchemaProblem is { } problem && !selection.IgnoresSchemaIds)
            context.Warn($"{problem} {RecordSelection.SchemaAdvice}");
        var summary = path is null ? context.Error : context.Out;
        summary.WriteLine(
            $"Exported {Amounts.Count(export.Count, "record")} of {NameList.Of(topics.Select(topic => topic.Name))}{selection.TimesText}."
        );
        if (export.Decoder is not null)
            summary.WriteLine("The records are decoded for reading, and cannot be imported.");
    }

    private async Task<RecordExport> WriteFile(string path, IReadOnlyList<TopicDescription> topics, RangeLookup lookup)
    {
        var partialPath = $"{path}.{context.Random.Next():x8}.partial";
        try
        {
            RecordExport export;
            using (var file = context.Files.Open(partialPath, OpenFor.WritingOrCreating))
            {
                context.Files.RestrictToOwner(partialPath);
                await using var stream = new StorageFileStream(file);
                export = await WriteTo(stream, topics, lookup);
                file.Flush();
            }

            context.Files.Rename(partialPath, path);
            return export;
        }
        catch
        {
            context.Files.DeleteFile(partialPath);
            throw;
        }
    }

    private async Task<RecordExport> WriteTo(Stream stream, IReadOnlyList<TopicDescription> topics, RangeLookup lookup)
    {
        var pipe = PipeWriter.Create(
            stream,
            new StreamPipeWriterOptions(minimumBufferSize: BufferBytes, leaveOpen: true)
        );
        var writer = new RecordExportWriter(pipe, isCsv: false, context.Cancelled) { BufferBytes = BufferBytes };
        var partitionCounts = topics.ToDictionary(topic => topic.Name, topic => topic.Partitions.Count);
        var export = new RecordExport(writer, partitionCounts, cluster.Registry, selection.Formats)
        {
            Decoder = command.Has(RecordsOptions.Decode) ? selection.Decoder : null,
        };
        using var progress = new Progress("exporting", "offsets", lookup.Ranges.Sum(range => range.Length), context);
        await using var consumer = cluster.CreateConsumer(selection.Isolation);
        await export.Run(
            cluster.CreateScan(consumer, lookup.Ranges, progress.Report),
            selection.CreateMatcher(),
            context.Cancelled
        );
        await pipe.CompleteAsync();
        return export;
    }
}
