using Mono.Cecil;
using Ottla.Races;
using Ottla.Races.Rewriting;
using Ottla.Races.Sharing;

if (args is [SharingCheck.Command])
{
    return RewrittenProgram.IsCurrent
        ? SharingCheck.Run()
        : new RewrittenProgram(WriteRecorderInserter.Assemblies, WriteRecorderInserter.Rewrite).Run(args);
}

if (RaceOptions.Parse(args) is not { } options)
{
    Console.Error.WriteLine(RaceOptions.Usage);
    return 2;
}

return RewrittenProgram.IsCurrent
    ? SeedRunner.Run(options)
    : new RewrittenProgram(SwitchPointInserter.Assemblies, AddSwitchPoints).Run(args);

void AddSwitchPoints(ModuleDefinition module, ModuleDefinition self)
{
    options.Plant?.PlantIn(module);
    new SwitchPointInserter(module, self).Rewrite();
}
