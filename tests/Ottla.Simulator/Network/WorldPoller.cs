using Ottla.Runtime.Loops;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Network;

/// <summary>The thread that serves the connections of a busy node: what comes while it is away is served in one turn, and what requests leave to that turn's end is
/// done together.</summary>
internal sealed class WorldPoller(Universe universe, Process process)
{
    private const long AwayTicksMax = Universe.TicksPerMs;

    private readonly List<Action> _ready = [];
    private Turn? _turn;

    public Turn? Turn => _turn?.IfShared;

    /// <summary>A connection has news.</summary>
    public void Add(Action serve)
    {
        _ready.Add(serve);
        if (_ready.Count == 1) universe.After(universe.Between(0, AwayTicksMax), process, Serve);
    }

    private void Serve()
    {
        Action[] ready = [.. _ready];
        _ready.Clear();
        _turn ??= new Turn();
        // also with one request: the other sockets of a real turn may have had no more to tell than that they have room
        _turn.Begin(isShared: true);
        foreach (var serve in ready) process.Do(serve);
        _turn.End();
    }
}
