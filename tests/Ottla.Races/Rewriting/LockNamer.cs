using Mono.Cecil;
using Mono.Cecil.Cil;
using Ottla.Races.Scheduling;

namespace Ottla.Races.Rewriting;

/// <summary>Registers each new lock with <see cref="LockOrder"/>, under the name of its field or property.</summary>
internal static class LockNamer
{
    public static void Rewrite(MethodDefinition method, ModuleDefinition self)
    {
        foreach (var store in method.Body.Instructions.Where(StoresNewLock).ToList())
        {
            var field = (FieldReference)store.Operand;
            var member = field.Name.TrimStart('<').Split('>')[0];
            var register = self.GetType(typeof(LockOrder).FullName)
                .Methods.Single(each => each.Name == nameof(LockOrder.Register));
            method.InsertBefore(
                store,
                Instruction.Create(OpCodes.Ldstr, $"{field.DeclaringType.Name}.{member}"),
                Instruction.Create(OpCodes.Call, method.Module.ImportReference(register))
            );
        }
    }

    private static bool StoresNewLock(Instruction instruction) =>
        instruction.OpCode.Code is Code.Stfld or Code.Stsfld
        && instruction.Previous.Callee() is { Name: ".ctor", DeclaringType.Name: nameof(Lock) };
}
