using System.Diagnostics;

namespace Ottla.Bench.Cores;

/// <summary>Sends one client's next request, and returns how many responses the benchmark counts for it.</summary>
internal delegate Task<int> ClientStep();

/// <summary>Runs clients that each send their next request as soon as the previous one has succeeded.</summary>
internal sealed class SaturatingLoad(List<ClientStep> steps, IDisposable connections) : IAsyncDisposable
{
    private Task[] _clients = [];
    private long _responseCount;
    private volatile bool _isStopping;

    public void Start()
    {
        _isStopping = false;
        _clients = [.. steps.Select(Repeat)];
    }

    /// <summary>Waits for the requests in flight.</summary>
    public Task Stop()
    {
        _isStopping = true;
        return Task.WhenAll(_clients);
    }

    /// <summary>Returns the number of responses in this time, and its exact length.</summary>
    public async Task<(long Responses, TimeSpan Elapsed)> Observe(TimeSpan duration)
    {
        var before = Volatile.Read(ref _responseCount);
        var clock = Stopwatch.StartNew();

        // A client ends only if it has failed, which ends the benchmark.
        await await Task.WhenAny([Task.Delay(duration), .. _clients]);
        return (Volatile.Read(ref _responseCount) - before, clock.Elapsed);
    }

    public async ValueTask DisposeAsync()
    {
        connections.Dispose();
        await Stop().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task Repeat(ClientStep step)
    {
        while (!_isStopping)
            Interlocked.Add(ref _responseCount, await step());
    }
}
