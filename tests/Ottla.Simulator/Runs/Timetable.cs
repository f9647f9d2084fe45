using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs;

/// <summary>When things go wrong and are changed: several rows side by side, or one thing alone while all else is well.</summary>
/// <param name="universe">Whose time passes.</param>
/// <param name="without">Things that are left out, by their number in the run.</param>
/// <param name="isWell">Whether nothing is wrong or on its way.</param>
/// <param name="makeWell">Somebody sees to it.</param>
internal sealed class Timetable(Universe universe, IReadOnlyCollection<int> without, Func<Task<bool>> isWell, Func<Task> makeWell)
{
    private const long ShortestPauseMs = 50;
    private const int LookEachMs = 500;
    private const int LooksMax = 60;

    private int _atWork;
    private bool _isOneAlone;

    /// <summary>Things that came, with those that were left out.</summary>
    public int Count { get; private set; }

    /// <summary>One thing after the other, with pauses, until a moment.</summary>
    /// <param name="untilTicks">When nothing new begins any more.</param>
    /// <param name="chance">The row's own.</param>
    /// <param name="pauseMsMax">Between two things.</param>
    /// <param name="draw">Decides what comes next, also where that is left out then: the others stay as they are.</param>
    public async Task Row(long untilTicks, Random chance, int pauseMsMax, Func<Func<Task>> draw)
    {
        while (universe.Now < untilTicks)
        {
            await universe.Pass(chance.NextInt64(ShortestPauseMs, pauseMsMax)).ConfigureAwait(false);
            if (_isOneAlone) continue;
            var next = draw();
            if (without.Contains(++Count)) continue;
            _atWork++;
            await next().ConfigureAwait(false);
            _atWork--;
        }
    }

    /// <summary>For a thing of a row: nothing else begins until all is well again.</summary>
    public async Task Alone(Func<Task> thing)
    {
        if (_isOneAlone) return;
        _isOneAlone = true;
        while (_atWork > 1) await universe.Pass(LookEachMs).ConfigureAwait(false);
        await makeWell().ConfigureAwait(false);
        if (await BecomesWell().ConfigureAwait(false))
        {
            await thing().ConfigureAwait(false);
            await BecomesWell().ConfigureAwait(false);
        }

        _isOneAlone = false;
    }

    /// <summary>Waits until nothing is wrong; not for ever.</summary>
    public async Task<bool> BecomesWell()
    {
        for (var looks = 0; looks < LooksMax; looks++)
        {
            if (await isWell().ConfigureAwait(false)) return true;
            await universe.Pass(LookEachMs).ConfigureAwait(false);
        }

        return false;
    }
}
