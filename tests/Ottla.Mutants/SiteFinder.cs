using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;

namespace Ottla.Mutants;

/// <summary>Finds the instructions of the areas, without logging, assertions and what the compiler adds.</summary>
/// <remarks>It reads the sources from the current directory, which must be the root of the repository.</remarks>
internal sealed class SiteFinder
{
    private readonly Dictionary<string, string[]> _linesByFile = [];

    public IEnumerable<Site> Find(ModuleDefinition module) =>
        module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody).SelectMany(Find);

    private IEnumerable<Site> Find(MethodDefinition method)
    {
        var first = method.DebugInformation.SequencePoints.FirstOrDefault();
        if (first is null || Area.Of(FileOf(first)) is not { } area)
            return [];
        var statements = WithStatements(method).ToLookup(pair => pair.Statement, pair => pair.Instruction);
        method.Body.SimplifyMacros();
        return from statement in statements
            where Area.Of(FileOf(statement.Key)) == area && !statement.Any(LogsOrAsserts)
            let text = TextOf(statement.Key)
            from instruction in statement
            where !IsGeneratedBranch(instruction)
            select new Site(area, FileOf(statement.Key), statement.Key.StartLine, text, method, instruction);
    }

    private static IEnumerable<(SequencePoint Statement, Instruction Instruction)> WithStatements(
        MethodDefinition method
    )
    {
        var points = method.DebugInformation.GetSequencePointMapping();
        SequencePoint? statement = null;
        foreach (var instruction in method.Body.Instructions)
        {
            if (points.TryGetValue(instruction, out var point))
            {
                // Hidden code is generated in state machines and handlers. Elsewhere it holds the cases of a switch.
                if (!point.IsHidden)
                    statement = point;
                else if (
                    method.Name == "MoveNext"
                    || method.Body.ExceptionHandlers.Any(handler => handler.HandlerStart == instruction)
                )
                    statement = null;
            }
            if (statement is not null)
                yield return (statement, instruction);
        }
    }

    private static bool LogsOrAsserts(Instruction instruction) =>
        instruction.Operand switch
        {
            MethodDefinition called => called.CustomAttributes.Any(attribute =>
                attribute.AttributeType.Name == "LoggerMessageAttribute"
            ),
            MethodReference called => called.DeclaringType.Name is "Invariant" or "ILogger",
            _ => false,
        };

    /// <summary>Recognizes the checks for a completed await and for a cached delegate.</summary>
    private static bool IsGeneratedBranch(Instruction instruction)
    {
        if (instruction.OpCode.FlowControl != FlowControl.Cond_Branch)
            return false;
        var tested = instruction.Previous.OpCode == OpCodes.Dup ? instruction.Previous.Previous : instruction.Previous;
        return tested.Operand switch
        {
            MethodReference called => called.Name == "get_IsCompleted" && called.DeclaringType.Name.Contains("Awaiter"),
            FieldReference field => field.Name.Contains("<>9") || field.DeclaringType.Name == "<>O",
            _ => false,
        };
    }

    private static string FileOf(SequencePoint point)
    {
        var path = point.Document.Url.Replace('\\', '/');
        return path[(path.LastIndexOf("/src/", StringComparison.Ordinal) + 1)..];
    }

    private string TextOf(SequencePoint point)
    {
        var file = FileOf(point);
        if (!_linesByFile.TryGetValue(file, out var lines))
            _linesByFile[file] = lines = File.ReadAllLines(file);
        return string.Join(' ', lines[(point.StartLine - 1)..point.EndLine].Select(line => line.Trim()));
    }
}
