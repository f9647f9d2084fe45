using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.RecordSets;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>`ottla records` finds, exports, imports, copies and erases records, on any Kafka cluster.</summary>
/// <remarks>The exit status is 1 if the result may be incomplete.</remarks>
internal sealed class RecordsTool : CommandTool
{
    protected override int HelpStatus => 0;

    protected override bool PrintsHelpWithoutArguments => true;

    protected override CommandParser Parser { get; } =
        new(
            "ottla records",
            "Finds, exports, imports, copies and erases the records of an Ottla or Apache Kafka cluster.",
            RecordsOptions.Find,
            RecordsOptions.Export,
            RecordsOptions.Import,
            RecordsOptions.Copy,
            RecordsOptions.Erase
        );

    protected override bool IsReadOnly(ParsedCommand command) => !command.Has(RecordsOptions.Execute);

    protected override async Task<int> Run(ParsedCommand command, CliContext context)
    {
        if (command.Has(RecordsOptions.Output))
            context.Format = OutputFormat.Json;
        try
        {
            using var cluster = ClusterClients.Connect(
                command,
                RecordsOptions.Server,
                RecordsOptions.Config,
                RecordsOptions.Registry,
                context
            );
            var selection = new RecordSelection(command, cluster, context);
            var action = command.Command.Name switch
            {
                "find" => new FindAction(selection, cluster, context).Run(),
                "export" => new ExportAction(command, selection, cluster, context).Run(),
                "import" => new ImportAction(command, selection, cluster, context).Run(),
                "copy" => new CopyAction(command, selection, cluster, context).Run(),
                _ => new EraseAction(command, selection, cluster, context).Run(),
            };
            await action;
            return 0;
        }
        catch (Exception failure) when (failure is RecordSetException or RegistryException)
        {
            throw new ToolException(failure.Message);
        }
    }
}
