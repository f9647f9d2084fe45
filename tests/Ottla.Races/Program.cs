using Ottla.Races;
using Ottla.Races.Rewriting;

if (RaceOptions.Parse(args) is not { } options)
{
    Console.Error.WriteLine(RaceOptions.Usage);
    return 2;
}

return RewrittenProgram.IsCurrent ? SeedRunner.Run(options) : RewrittenProgram.Run(args, options.Plant);
