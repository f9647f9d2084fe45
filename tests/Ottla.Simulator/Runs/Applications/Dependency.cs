using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>A database that handlers need. Its outages are short, or outlast all attempts and deliveries.</summary>
internal sealed class Dependency(Simulation simulation)
{
    private const int UpMsMax = 15_000;
    private const int DownMsMax = 40_000;

    public bool IsDown { get; private set; }

    public async Task Run(Task end)
    {
        while (await Task.WhenAny(end, simulation.Delay(simulation.Random.Next(UpMsMax))) != end)
        {
            IsDown = true;
            await Task.WhenAny(end, simulation.Delay(simulation.Random.Next(DownMsMax)));
            IsDown = false;
        }
    }
}
