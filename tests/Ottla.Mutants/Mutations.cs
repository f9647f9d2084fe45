using Mono.Cecil;
using Mono.Cecil.Cil;
using static Mono.Cecil.Cil.Instruction;
using static Mono.Cecil.Cil.OpCodes;

namespace Ottla.Mutants;

/// <summary>The kinds of mutants. Each replacement has the same effect on the stack as the original.</summary>
internal static class Mutations
{
    private static readonly Dictionary<OpCode, OpCode> Negated = BothWays(
        (Brtrue, Brfalse),
        (Beq, Bne_Un),
        (Blt, Bge),
        (Bgt, Ble),
        (Blt_Un, Bge_Un),
        (Bgt_Un, Ble_Un)
    );
    private static readonly Dictionary<OpCode, OpCode> Shifted = BothWays(
        (Blt, Ble),
        (Bgt, Bge),
        (Blt_Un, Ble_Un),
        (Bgt_Un, Bge_Un)
    );
    private static readonly Dictionary<OpCode, OpCode> Inverse = BothWays((Add, Sub), (Mul, Div));
    private static readonly Dictionary<OpCode, char> Symbols = new()
    {
        [Add] = '+',
        [Sub] = '-',
        [Mul] = '*',
        [Div] = '/',
    };

    /// <summary>Returns all mutants, numbered where one statement has the same change several times.</summary>
    public static IEnumerable<Mutant> Of(IEnumerable<Site> sites) =>
        sites
            // A static constructor runs only once, so its mutants could not be switched.
            .Where(site => site.Method.Name != ".cctor")
            .SelectMany(site => Conditions(site).Concat(Arithmetic(site)).Concat(Removals(site)))
            .GroupBy(mutant => mutant.ToString())
            .SelectMany(alike => alike.Count() == 1 ? alike : Numbered([.. alike]));

    private static IEnumerable<Mutant> Numbered(Mutant[] alike) =>
        alike.Select((mutant, index) => mutant with { Change = $"{mutant.Change} ({index + 1} of {alike.Length})" });

    private static IEnumerable<Mutant> Conditions(Site site)
    {
        var (code, target) = (site.Instruction.OpCode, site.Instruction.Operand as Instruction);
        var isEnumeration = site.Instruction.Previous?.Operand is MethodReference { Name: "MoveNext" };
        if (isEnumeration || site.Text.StartsWith("foreach", StringComparison.Ordinal))
            yield break;
        if (Negated.TryGetValue(code, out var negated))
            yield return new(site, "negate condition", Create(negated, target));
        if (
            code.Code is Code.Ceq or Code.Clt or Code.Cgt or Code.Clt_Un or Code.Cgt_Un
            && !IsNegatedNext(site.Instruction)
        )
            yield return new(site, "negate condition", Create(code), Create(Ldc_I4_0), Create(Ceq));

        if (!site.Text.Contains(" <") && !site.Text.Contains(" >"))
            yield break;
        if (Shifted.TryGetValue(code, out var shifted))
            yield return new(site, "shift boundary", Create(shifted, target));
        if (code == Clt || code == Cgt)
            yield return new(site, "shift boundary", Create(code == Clt ? Cgt : Clt), Create(Ldc_I4_0), Create(Ceq));
    }

    /// <summary>The compiler writes `a != b` as `(a == b) == 0`, which is only one condition.</summary>
    private static bool IsNegatedNext(Instruction comparison) =>
        comparison.Next.Operand is 0 && comparison.Next.Next.OpCode == Ceq;

    private static IEnumerable<Mutant> Arithmetic(Site site)
    {
        var code = site.Instruction.OpCode;
        if (Inverse.TryGetValue(code, out var inverse) && site.Text.Contains(Symbols[code]))
            yield return new(site, $"replace {Symbols[code]} with {Symbols[inverse]}", Create(inverse));
        if (
            code == Call
            && site.Instruction.Operand is MethodReference { DeclaringType.Name: "Math", Name: "Min" or "Max" } called
        )
        {
            var opposite = new MethodReference(
                called.Name == "Min" ? "Max" : "Min",
                called.ReturnType,
                called.DeclaringType
            );
            foreach (var parameter in called.Parameters)
                opposite.Parameters.Add(new(parameter.ParameterType));
            yield return new(site, $"replace {called.Name} with {opposite.Name}", Create(Call, opposite));
        }
    }

    private static IEnumerable<Mutant> Removals(Site site)
    {
        var instruction = site.Instruction;
        if (instruction.OpCode == Stfld && !site.Method.IsConstructor)
        {
            var field = (FieldReference)instruction.Operand;
            if (site.Text.Contains(field.Name) && !field.DeclaringType.Name.StartsWith('<'))
                yield return new(site, $"remove assignment to {field.Name}", Pops(2));
        }
        if (instruction.OpCode != Call && instruction.OpCode != Callvirt)
            yield break;

        // A call that the source does not name comes from a construct such as lock, using or await.
        var called = (MethodReference)instruction.Operand;
        if (!site.Text.Contains(called.Name.Replace("set_Item", "] ").Replace("set_", "")))
            yield break;
        var pops = Pops(called.Parameters.Count + (called.HasThis ? 1 : 0));
        var change = $"remove call of {called.Name}";
        if (called.ReturnType.GetElementType().MetadataType == MetadataType.Void)
            yield return new(site, change, pops);
        else if (instruction.Next.OpCode == Pop)
            yield return new(site, change, [.. pops, Create(Br, instruction.Next.Next)]);
    }

    private static Instruction[] Pops(int count) => [.. Enumerable.Range(0, count).Select(_ => Create(Pop))];

    private static Dictionary<OpCode, OpCode> BothWays(params (OpCode One, OpCode Other)[] pairs) =>
        pairs.Concat(pairs.Select(pair => (pair.Other, pair.One))).ToDictionary();
}
