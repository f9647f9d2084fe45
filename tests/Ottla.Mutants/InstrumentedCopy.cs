using Microsoft.Extensions.Logging;
using Mono.Cecil;
using Mono.Cecil.Cil;
using static Mono.Cecil.Cil.Instruction;

namespace Ottla.Mutants;

/// <summary>A copy of the built tests, with a probe on each branch and a switch for each sampled mutant.</summary>
internal sealed class InstrumentedCopy
{
    public InstrumentedCopy(string folder, IEnumerable<string> testFolders, int seed, int mutantsPerArea)
    {
        CopyFiles(testFolders.Append(AppContext.BaseDirectory), folder);
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(folder);
        resolver.AddSearchDirectory(Path.GetDirectoryName(typeof(ILogger).Assembly.Location));
        foreach (var project in Area.All.GroupBy(area => area.Project))
        {
            var path = Path.Combine(folder, project.Key + ".dll");
            using var module = ModuleDefinition.ReadModule(
                path,
                new()
                {
                    ReadSymbols = true,
                    InMemory = true,
                    AssemblyResolver = resolver,
                }
            );
            var sites = new SiteFinder().Find(module).ToList();
            var possible = Mutations.Of(sites).ToLookup(mutant => mutant.Site.Area);
            foreach (var area in project.Where(area => area.IsSampled))
            {
                Console.WriteLine($"{area.Name} has {possible[area].Count()} possible mutants.");
                foreach (var mutant in Mutant.Sample(possible[area], seed, mutantsPerArea))
                    AddSwitch(mutant);
            }
            foreach (var site in sites.Where(site => site.Instruction.OpCode.FlowControl == FlowControl.Cond_Branch))
                AddBranchProbes(site);
            module.Write(path);
        }
    }

    /// <summary>One entry for each outcome of a condition. Its index is the number that its probe reports.</summary>
    public List<Site> Branches { get; } = [];

    /// <summary>The sample. A mutant's index is the number of its switch.</summary>
    public List<Mutant> Mutants { get; } = [];

    private static void CopyFiles(IEnumerable<string> sources, string folder)
    {
        foreach (var source in sources)
        {
            // Without a deps.json, a program can load every assembly in its folder, including the probes.
            var files = Directory.GetFiles(source, "*", SearchOption.AllDirectories);
            foreach (var file in files.Where(file => !file.EndsWith(".deps.json", StringComparison.Ordinal)))
            {
                var target = Path.Combine(folder, Path.GetRelativePath(source, file));
                Directory.CreateDirectory(Path.GetDirectoryName(target)!);
                File.Copy(file, target, overwrite: true);
            }
        }
    }

    /// <summary>Writes `if (IsEnabled(number)) replacement; else original;`.</summary>
    private void AddSwitch(Mutant mutant)
    {
        var site = mutant.Site;
        var hasPrefix = site.Instruction.Previous?.OpCode.OpCodeType == OpCodeType.Prefix;
        var original = hasPrefix ? site.Instruction.Previous! : site.Instruction;
        var probe = CallProbe(site, nameof(Probes.IsEnabled), Mutants.Count);
        Mutants.Add(mutant);
        Redirect(site.Method.Body, original, probe[0]);
        InsertBefore(
            site,
            original,
            [
                .. probe,
                Create(OpCodes.Brfalse, original),
                .. mutant.Replacement,
                Create(OpCodes.Br, site.Instruction.Next),
            ]
        );
    }

    /// <summary>Sends each outcome through a probe. The first one inserted is the outcome that does not jump.</summary>
    private void AddBranchProbes(Site site)
    {
        var next = site.Instruction.Next;
        ProbeAndJump(next);
        if (site.Instruction.Operand is Instruction[] cases)
            site.Instruction.Operand = Array.ConvertAll(cases, ProbeAndJump);
        else
            site.Instruction.Operand = ProbeAndJump((Instruction)site.Instruction.Operand);

        Instruction ProbeAndJump(Instruction target)
        {
            var probe = CallProbe(site, nameof(Probes.TakeBranch), Branches.Count);
            Branches.Add(site);
            InsertBefore(site, next, [.. probe, Create(OpCodes.Br, target)]);
            return probe[0];
        }
    }

    private static Instruction[] CallProbe(Site site, string name, int number) =>
        [
            Create(OpCodes.Ldc_I4, number),
            Create(OpCodes.Call, site.Method.Module.ImportReference(typeof(Probes).GetMethod(name))),
        ];

    private static void InsertBefore(Site site, Instruction position, Instruction[] added)
    {
        var processor = site.Method.Body.GetILProcessor();
        foreach (var instruction in added)
            processor.InsertBefore(position, instruction);
    }

    private static void Redirect(MethodBody body, Instruction from, Instruction to)
    {
        foreach (var instruction in body.Instructions)
        {
            if (instruction.Operand is Instruction target)
                instruction.Operand = Map(target);
            else if (instruction.Operand is Instruction[] cases)
                instruction.Operand = Array.ConvertAll(cases, Map);
        }
        foreach (var handler in body.ExceptionHandlers)
        {
            (handler.TryStart, handler.TryEnd) = (Map(handler.TryStart), Map(handler.TryEnd));
            (handler.HandlerStart, handler.HandlerEnd) = (Map(handler.HandlerStart), Map(handler.HandlerEnd));
        }

        Instruction Map(Instruction target) => target == from ? to : target;
    }
}
