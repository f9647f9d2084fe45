using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Ottla.Mutants;

/// <summary>An instruction, with the first line and the source text of its statement.</summary>
internal sealed record Site(
    Area Area,
    string File,
    int Line,
    string Text,
    MethodDefinition Method,
    Instruction Instruction
);
