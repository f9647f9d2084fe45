using System.Reflection;
using System.Runtime.Loader;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Ottla.Races.Rewriting;

/// <summary>Changes one of the broker's modules. The added code can call this program, which is the other module.</summary>
internal delegate void ModuleRewriter(ModuleDefinition module, ModuleDefinition self);

/// <summary>Loads this program a second time, with some assemblies rewritten. No file is changed.</summary>
internal sealed class RewrittenProgram(string[] rewrittenNames, ModuleRewriter rewrite) : AssemblyLoadContext
{
    private static readonly Assembly _self = typeof(RewrittenProgram).Assembly;

    public static bool IsCurrent => GetLoadContext(_self) != Default;

    public int Run(string[] args)
    {
        var program = LoadFromAssemblyPath(_self.Location);
        return (int)program.EntryPoint!.Invoke(null, [args])!;
    }

    protected override Assembly? Load(AssemblyName assemblyName)
    {
        var name = assemblyName.Name!;
        if (!name.StartsWith("Ottla.", StringComparison.Ordinal))
            return null;

        var path = Path.Combine(AppContext.BaseDirectory, $"{name}.dll");
        return rewrittenNames.Contains(name) ? LoadRewritten(path) : LoadFromAssemblyPath(path);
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
        rewrite(module, self);

        using var image = new MemoryStream();
        module.Write(image);
        image.Position = 0;
        return LoadFromStream(image);
    }
}
