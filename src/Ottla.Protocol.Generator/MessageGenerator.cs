using Microsoft.CodeAnalysis;
using Ottla.Protocol.Generator.Emission;
using Ottla.Protocol.Generator.Model;
using Ottla.Protocol.Generator.Parsing;

namespace Ottla.Protocol.Generator;

/// <summary>Generates the message types of Ottla.Protocol from its `.kmsg` schemas.</summary>
/// <remarks>
/// Emits one source file per schema and one with the lookup tables. Each pipeline step produces values with value
/// equality, so editing a schema regenerates only its types, and the tables only if its declaration changed. An invalid
/// schema produces diagnostics and no code.
/// </remarks>
[Generator(LanguageNames.CSharp)]
public sealed class MessageGenerator : IIncrementalGenerator
{
    internal const string ParsedStep = "Parsed";
    internal const string TableStep = "Tables";

    public void Initialize(IncrementalGeneratorInitializationContext context)
    {
        var files = context
            .AdditionalTextsProvider.Where(file => file.Path.EndsWith(".kmsg", StringComparison.Ordinal))
            .Select((file, cancellation) => SchemaParser.Parse(file.Path, Lines(file, cancellation)))
            .WithTrackingName(ParsedStep);
        context.RegisterSourceOutput(files, EmitFile);

        var declarations = files
            .Select((file, _) => StripFields(file))
            .Where(file => file is not null)
            .Collect()
            .Select((all, _) => EquatableArray.From(all.Select(file => file!)))
            .WithTrackingName(TableStep);
        context.RegisterSourceOutput(declarations, EmitTables);
    }

    private static List<string> Lines(AdditionalText file, CancellationToken cancellation) =>
        file.GetText(cancellation) is { } text ? text.Lines.Select(line => line.ToString()).ToList() : [];

    private static void EmitFile(SourceProductionContext context, ParsedFile file)
    {
        foreach (var problem in file.Problems)
            context.ReportDiagnostic(Diagnostics.Create(problem));
        if (file.Schema is { } schema)
            context.AddSource($"{schema.Family}.{schema.Name}.g.cs", MessageEmitter.Emit(schema));
    }

    /// <summary>Strips the fields from a schema, so that editing a field does not regenerate the tables.</summary>
    private static ParsedFile? StripFields(ParsedFile file)
    {
        if (file.Schema is not { } schema)
            return null;
        var headers = EquatableArray.From(schema.Messages.Select(message => message with { Structures = default }));
        return file with { Schema = schema with { Messages = headers } };
    }

    private static void EmitTables(SourceProductionContext context, EquatableArray<ParsedFile> files)
    {
        if (files.Length == 0)
            return;
        // The tables find APIs and metadata records by their numeric keys, which must be unique within each kind.
        var keyedFiles = files.Where(file => IsInTables(file.Schema));
        var unique = new List<Schema>();
        foreach (var sameKey in keyedFiles.GroupBy(file => (file.Schema!.Kind, file.Schema.Key)))
        {
            var keyOwner = sameKey.First();
            unique.Add(keyOwner.Schema!);
            foreach (var duplicate in sameKey.Skip(1))
                context.ReportDiagnostic(DuplicateKeyError(duplicate, keyOwner));
        }
        context.AddSource("Tables.g.cs", TableEmitter.Emit(unique));
    }

    private static bool IsInTables(Schema? schema) =>
        schema is { Kind: SchemaKind.Api } or { Kind: SchemaKind.Record, Family: Family.Metadata };

    private static Diagnostic DuplicateKeyError(ParsedFile file, ParsedFile keyOwner)
    {
        var text =
            $"key {file.Schema!.Key} of '{file.Schema.Name}' is taken by '{keyOwner.Schema!.Name}' ({keyOwner.Path})";
        var problem = new Problem(Diagnostics.DuplicateKey, file.Path, Line: 0, Column: 0, Length: 1, text);
        return Diagnostics.Create(problem);
    }
}
