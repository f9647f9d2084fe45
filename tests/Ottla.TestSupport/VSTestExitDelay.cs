namespace Ottla.TestSupport;

/// <summary>Keeps a test program alive for a moment after its last test, so that VSTest can read the results.</summary>
/// <remarks>
/// When the program exits, xUnit's VSTest adapter waits for unread results only until 5 s after the previous message.
/// After a long test, that time has already passed. On a busy machine, the adapter then reports that the process has
/// "crashed with exit code 0". Every test project has this assembly fixture.
/// </remarks>
public sealed class VSTestExitDelay : IAsyncDisposable
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);

    public async ValueTask DisposeAsync()
    {
        // The adapter passes its options in a response file.
        var isStartedByAdapter = Environment.GetCommandLineArgs() is [_, "@@", _];
        if (isStartedByAdapter)
            await Task.Delay(Delay);
    }
}
