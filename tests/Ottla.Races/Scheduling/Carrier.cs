namespace Ottla.Races.Scheduling;

/// <summary>An operating system thread that runs one <see cref="ScheduledThread"/> after another.</summary>
internal sealed class Carrier
{
    private readonly object _gate = new();
    private bool _mayRun;

    public Carrier(Action runCurrentThread)
    {
        new Thread(Run) { IsBackground = true }.UnsafeStart();

        void Run()
        {
            while (true)
            {
                WaitForTurn();
                runCurrentThread();
            }
        }
    }

    public void GiveTurn()
    {
        lock (_gate)
        {
            _mayRun = true;
            Monitor.Pulse(_gate);
        }
    }

    public void WaitForTurn()
    {
        lock (_gate)
        {
            while (!_mayRun)
                Monitor.Wait(_gate);
            _mayRun = false;
        }
    }
}
