using Ottla.Protocol.Primitives;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>Delays or loses the responses of one API at a time, for one client.</summary>
/// <remarks>It remembers when each API was last disturbed, so that a bound on progress can excuse that time.</remarks>
internal sealed class ResponseFaults(Simulation simulation, string client)
{
    private const int PhaseMsMax = 10_000;

    /// <summary>Longer than the bound on progress, and shorter than any session timeout.</summary>
    private const int DelayMsMin = 4_000;
    private const int DelayMsMax = 8_000;

    private readonly Dictionary<ApiKey, long> _disturbedUntil = [];
    private ApiKey? _api;
    private bool _loses;

    public int Count { get; private set; }

    public async Task Run(IReadOnlyList<ApiKey> apis, Task end)
    {
        while (!end.IsCompleted)
        {
            await simulation.Delay(simulation.Random.Next(PhaseMsMax / 2)).ConfigureAwait(false);
            _api = apis[simulation.Random.Next(apis.Count)];
            _loses = simulation.Random.Next(3) == 0;
            await Task.WhenAny(end, simulation.Delay(simulation.Random.Next(PhaseMsMax))).ConfigureAwait(false);
            _api = null;
        }
    }

    /// <summary>The end of the last fault of any of these APIs, which may be in the future.</summary>
    public long DisturbedUntil(params ApiKey[] apis) => apis.Max(api => _disturbedUntil.GetValueOrDefault(api));

    /// <summary>Waits for the response's delay, and returns false if it is lost.</summary>
    public async ValueTask<bool> Pass(ApiKey api)
    {
        if (api != _api || simulation.Random.Next(4) == 0)
            return true;
        var isLost = _loses;
        var delayMs = isLost ? 0 : simulation.Random.Next(DelayMsMin, DelayMsMax);
        Count++;
        simulation.Trace.Add(
            simulation.Now,
            isLost ? "loses a response to" : "has a late response to",
            client,
            $"{api}",
            delayMs
        );
        _disturbedUntil[api] = Math.Max(DisturbedUntil(api), simulation.Now + (delayMs * Simulation.TicksPerMs));
        await simulation.Delay(delayMs).ConfigureAwait(false);
        return !isLost;
    }
}
