using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Ottla.Races.Rewriting;

/// <summary>Edits that keep the targets of branches and the bounds of exception handlers valid.</summary>
internal static class InstructionEdits
{
    public static MethodReference? Callee(this Instruction instruction) =>
        instruction.OpCode.FlowControl == FlowControl.Call ? instruction.Operand as MethodReference : null;

    public static void Become(this Instruction instruction, Instruction other) =>
        (instruction.OpCode, instruction.Operand) = (other.OpCode, other.Operand);

    public static void InsertBefore(this MethodDefinition method, Instruction target, params Instruction[] inserted)
    {
        var moved = Instruction.Create(OpCodes.Nop);
        moved.Become(target);
        method.Replace(target, [.. inserted, moved]);
    }

    public static void Replace(this MethodDefinition method, Instruction target, IReadOnlyList<Instruction> replacement)
    {
        var instructions = method.Body.Instructions;
        var position = instructions.IndexOf(target);
        target.Become(replacement[0]);
        for (var index = 1; index < replacement.Count; index++)
            instructions.Insert(position + index, replacement[index]);
    }
}
