using System.Reflection;
using System.Runtime.Loader;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Ottla.Races.Rewriting;

/// <summary>
/// Loads this program a second time, with switch points in the broker's assemblies. No file is changed.
/// </summary>
internal sealed class RewrittenProgram(PlantedRace? plant) : AssemblyLoadContext
{
    private static readonly string[] _rewritten = ["Ottla.Runtime", "Ottla.Log", "Ottla.Broker"];
    private static readonly Assembly _self = typeof(RewrittenProgram).Assembly;

    public static bool IsCurrent => GetLoadContext(_self) != Default;

    public static int Run(string[] args, PlantedRace? plant)
    {
        var program = new RewrittenProgram(plant).LoadFromAssemblyPath(_self.Location);
        return (int)program.EntryPoint!.Invoke(null, [args])!;
    }

    protected override Assembly? Load(AssemblyName assemblyName)
    {
        var name = assemblyName.Name!;
        if (!name.StartsWith("Ottla.", StringComparison.Ordinal))
            return null;

        var path = Path.Combine(AppContext.BaseDirectory, $"{name}.dll");
        return _rewritten.Contains(name) ? LoadRewritten(path) : LoadFromAssemblyPath(path);
    }

    private Assembly LoadRewritten(string path)
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(AppContext.BaseDirectory);
        var reading = new ReaderParameters
        {
            AssemblyResolver = resolver,
            SymbolReaderProvider = new PortablePdbReaderProvider(),
        };
        using var module = ModuleDefinition.ReadModule(path, reading);
        using var self = ModuleDefinition.ReadModule(_self.Location);
        plant?.PlantIn(module);
        new SwitchPointInserter(module, self).Rewrite();

        using var image = new MemoryStream();
        module.Write(image);
        image.Position = 0;
        return LoadFromStream(image);
    }
}
