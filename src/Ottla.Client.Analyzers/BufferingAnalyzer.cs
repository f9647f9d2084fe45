using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Ottla.Client.Analyzers;

/// <summary>
/// Warns about LINQ operators that read a consumer's next record before the application has processed the previous one.
/// Ottla's consumer may commit a record as soon as the next is requested, so such an operator can lose records.
/// </summary>
/// <remarks>
/// It follows call chains and local variables within one method. A consumer from elsewhere is assumed to commit.
/// </remarks>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class BufferingAnalyzer : DiagnosticAnalyzer
{
    /// <summary>Ends the search in code that is being edited, where a variable may be defined by itself.</summary>
    private const int StepsMax = 64;

    private static readonly DiagnosticDescriptor LosesRecords = new(
        "OTTLA001",
        "A buffering operator can lose consumed records",
        "'{0}' reads ahead, so records are committed before they are processed, and a stop or a failure loses them. {1}.",
        "Reliability",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true
    );

    private static readonly DiagnosticDescriptor WaitsWithoutLimit = new(
        "OTTLA002",
        "Chunk holds records back until a batch is full",
        "'Chunk' holds records back until a batch is full, however long that takes. Use ConsumeBatchesAsync with a maximum wait.",
        "Reliability",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true
    );

    private static readonly ImmutableHashSet<string> BufferingOperators = ImmutableHashSet.Create(
        "AggregateBy",
        "Batch",
        "Buffer",
        "Chunk",
        "CountBy",
        "GroupBy",
        "Merge",
        "Order",
        "OrderBy",
        "OrderByDescending",
        "OrderDescending",
        "Prefetch",
        "Reverse",
        "Shuffle",
        "SkipLast",
        "TakeLast",
        "ToArray",
        "ToArrayAsync",
        "ToDictionaryAsync",
        "ToHashSetAsync",
        "ToList",
        "ToListAsync",
        "ToLookupAsync",
        "ToObservable",
        "Window"
    );

    /// <summary>
    /// The buffering operators that pass records on while they read, instead of collecting all of them first.
    /// </summary>
    private static readonly ImmutableHashSet<string> StreamingOperators = ImmutableHashSet.Create(
        "Batch",
        "Buffer",
        "Chunk",
        "Merge",
        "Prefetch",
        "ToObservable",
        "Window"
    );

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics =>
        ImmutableArray.Create(LosesRecords, WaitsWithoutLimit);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(Analyze, OperationKind.Invocation);
    }

    private static void Analyze(OperationAnalysisContext context)
    {
        var call = (IInvocationOperation)context.Operation;
        var method = call.TargetMethod;
        var isParallel = method.Name == "ForEachAsync" && method.ContainingType.Name == "Parallel";
        var isBufferingOperator = method.IsExtensionMethod && BufferingOperators.Contains(method.Name);
        if (!isParallel && !isBufferingOperator)
            return;
        var source = ResolveExpression(Argument(call, 0));
        var isCollecting = !isParallel && !StreamingOperators.Contains(method.Name);
        if (FindConsumeCall(source, isCollecting) is not { } consume)
            return;
        // Reading ahead is harmless for a consumer that never commits automatically. A share consumer acknowledges
        // records instead of committing offsets, so this exception does not apply to it.
        var isShareConsumer = consume.TargetMethod.ContainingType.Name == "IKafkaShareConsumer";
        if (!isShareConsumer && NeverCommits(consume.Instance))
            return;

        // Ottla.Client's own Chunk, applied directly to ConsumeAsync, loses no records but can wait without limit.
        var isOttlaChunkOnConsumer =
            IsOttlaClientMethod(method)
            && source == consume
            && !isShareConsumer
            && consume.TargetMethod.Name == "ConsumeAsync";
        var advice = AdviceFor(isShareConsumer, isParallel);
        var rule = isOttlaChunkOnConsumer ? WaitsWithoutLimit : LosesRecords;
        context.ReportDiagnostic(Diagnostic.Create(rule, call.Syntax.GetLocation(), method.Name, advice));
    }

    private static string AdviceFor(bool isShareConsumer, bool isParallel)
    {
        if (isShareConsumer)
            return "Process each record inside the loop, and run several share consumers for more throughput";

        var safeMethod = isParallel ? "ProcessAsync" : "ConsumeBatchesAsync";
        return $"Use {safeMethod}, or set AutoCommit = false and commit after processing";
    }

    /// <summary>
    /// Follows a chain of operators back to the consumer's call that produces the records. Returns null if there is
    /// none.
    /// </summary>
    /// <param name="isCollecting">
    /// Whether the operator collects all records, as <c>ToListAsync</c> does. Collecting after <c>Take</c> or
    /// <c>TakeWhile</c> is deliberate, as in a test, and gets no warning.
    /// </param>
    private static IInvocationOperation? FindConsumeCall(IOperation? source, bool isCollecting)
    {
        for (var step = 0; step < StepsMax && source is IInvocationOperation call; step++)
        {
            var method = call.TargetMethod;
            var hasConsumeName = method.Name is "ConsumeAsync" or "ConsumeBatchesAsync" or "ConsumeToEndAsync";
            if (IsOttlaClientMethod(method) && hasConsumeName)
                return call;

            var limitsRecords = method.Name is "Take" or "TakeWhile";
            if (isCollecting && limitsRecords)
                return null;
            source = ResolveExpression(call.Instance ?? Argument(call, 0));
        }

        return null;
    }

    /// <summary>
    /// Whether the consumer was visibly created without a group, or with automatic commits turned off.
    /// </summary>
    private static bool NeverCommits(IOperation? consumer)
    {
        if (ResolveExpression(consumer) is not IInvocationOperation creation)
            return false;
        var hasNullGroup =
            IsOttlaClientMethod(creation.TargetMethod)
            && ResolveExpression(Argument(creation, 0))?.ConstantValue is { HasValue: true, Value: null };
        if (hasNullGroup)
            return true;
        return creation
            .Descendants()
            .OfType<IAssignmentOperation>()
            .Any(set => TurnsOffAutoCommit(set.Target, set.Value));
    }

    private static bool TurnsOffAutoCommit(IOperation target, IOperation value)
    {
        // Several options may be assigned at once, as in (o.AutoCommit, o.Other) = (false, value).
        if (target is ITupleOperation targets && ResolveExpression(value) is ITupleOperation values)
            return targets.Elements.Zip(values.Elements, TurnsOffAutoCommit).Contains(true);
        return target is IPropertyReferenceOperation { Property.Name: "AutoCommit" }
            && value.ConstantValue.Value is false;
    }

    /// <summary>The expression behind conversions and local variables.</summary>
    private static IOperation? ResolveExpression(IOperation? value)
    {
        for (var step = 0; step < StepsMax; step++)
        {
            if (value is IConversionOperation conversion)
                value = conversion.Operand;
            else if (value is ILocalReferenceOperation local)
                value = InitializerOf(local);
            else
                break;
        }

        return value;
    }

    private static IOperation? InitializerOf(ILocalReferenceOperation reference)
    {
        var declaration = reference.Local.DeclaringSyntaxReferences.FirstOrDefault()?.GetSyntax();
        if (declaration?.SyntaxTree != reference.Syntax.SyntaxTree)
            return null;
        return (reference.SemanticModel?.GetOperation(declaration) as IVariableDeclaratorOperation)?.Initializer?.Value;
    }

    private static IOperation? Argument(IInvocationOperation call, int position) =>
        call.Arguments.FirstOrDefault(argument => argument.Parameter?.Ordinal == position)?.Value;

    private static bool IsOttlaClientMethod(IMethodSymbol method) => method.ContainingAssembly?.Name == "Ottla.Client";
}
