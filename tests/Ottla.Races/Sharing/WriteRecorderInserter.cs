using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;
using Ottla.Races.Rewriting;

namespace Ottla.Races.Sharing;

/// <summary>Makes an assembly report each lock that it takes, and each atomic write, to <see cref="WriteRecorder"/>.</summary>
internal static class WriteRecorderInserter
{
    public static readonly string[] Assemblies =
    [
        "Ottla.Protocol",
        "Ottla.Runtime",
        "Ottla.Security",
        "Ottla.Network",
        "Ottla.Log",
        "Ottla.Broker",
    ];

    /// <summary>On a busy test machine, these would move work to other threads, which is not a steady state.</summary>
    private static readonly string[] _slownessChecks = ["SlowSocketDetector.IsDelay", "DiskActivity.IsStall"];

    public static void Rewrite(ModuleDefinition module, ModuleDefinition self)
    {
        var recorder = self.GetType(typeof(WriteRecorder).FullName)
            .Methods.ToDictionary(method => method.Name, method => module.ImportReference(method));
        foreach (var method in module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody))
        {
            // Short branches may no longer reach their targets.
            method.Body.SimplifyMacros();
            foreach (var instruction in method.Body.Instructions.ToList())
                Rewrite(method, instruction, recorder);

            if (_slownessChecks.Contains($"{method.DeclaringType.Name}.{method.Name}"))
            {
                var first = method.Body.Instructions[0];
                method.InsertBefore(first, Instruction.Create(OpCodes.Ldc_I4_0), Instruction.Create(OpCodes.Ret));
            }
        }
    }

    private static void Rewrite(MethodDefinition method, Instruction call, Dictionary<string, MethodReference> recorder)
    {
        if (call.Callee() is not { } callee)
            return;

        switch (callee.DeclaringType.Name, callee.Name)
        {
            case (nameof(Thread), nameof(Thread.GetCurrentProcessorId)):
                call.Operand = recorder[nameof(WriteRecorder.GetProcessorId)];
                break;
            case (nameof(Environment), "get_ProcessorCount"):
                call.Operand = recorder[nameof(WriteRecorder.GetProcessorCount)];
                break;
            case (nameof(Lock) or nameof(Monitor), "Enter" or "EnterScope" or "TryEnter"):
                RecordFirstArgument(method, call, OpCodes.Nop, recorder[nameof(WriteRecorder.RecordLock)]);
                break;
            case (nameof(Interlocked), not (nameof(Interlocked.MemoryBarrier) or nameof(Interlocked.Read))):
                RecordFirstArgument(method, call, OpCodes.Conv_U, recorder[nameof(WriteRecorder.RecordWrite)]);
                break;
        }
    }

    /// <summary>The other arguments are above the first one on the stack, so they wait in variables.</summary>
    private static void RecordFirstArgument(
        MethodDefinition method,
        Instruction call,
        OpCode conversion,
        MethodReference record
    )
    {
        var callee = call.Callee()!;
        var variables = callee
            .Parameters.Skip(callee.HasThis ? 0 : 1)
            .Select(parameter => new VariableDefinition(TypeOf(parameter, callee)))
            .ToList();
        variables.ForEach(method.Body.Variables.Add);
        method.InsertBefore(
            call,
            [
                .. Enumerable.Reverse(variables).Select(variable => Instruction.Create(OpCodes.Stloc, variable)),
                Instruction.Create(OpCodes.Dup),
                Instruction.Create(conversion),
                Instruction.Create(OpCodes.Ldstr, $"{method.DeclaringType.Name}.{method.Name}"),
                Instruction.Create(OpCodes.Call, record),
                .. variables.Select(variable => Instruction.Create(OpCodes.Ldloc, variable)),
            ]
        );
    }

    private static TypeReference TypeOf(ParameterDefinition parameter, MethodReference callee) =>
        parameter.ParameterType is GenericParameter generic
            ? ((GenericInstanceMethod)callee).GenericArguments[generic.Position]
            : parameter.ParameterType;
}
