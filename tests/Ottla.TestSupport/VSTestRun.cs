namespace Ottla.TestSupport;

/// <summary>
/// The assembly fixture of every test project. It acts only if VSTest has started the program, as `dotnet test` does
/// for a filter.
/// </summary>
public sealed class VSTestRun : IAsyncDisposable
{
    private static readonly TimeSpan ExitDelay = TimeSpan.FromSeconds(2);

    public async ValueTask DisposeAsync()
    {
        // The adapter passes its options in a response file.
        var isStartedByAdapter = Environment.GetCommandLineArgs() is [_, "@@", _];
        if (!isStartedByAdapter)
            return;

        // VSTest succeeds if a filter matches nothing, so tests/FilterCheck.targets looks for this file.
        await File.WriteAllTextAsync(Path.Combine(AppContext.BaseDirectory, "tests-have-run"), "");

        // When the program exits, the adapter waits for unread results only until 5 s after the previous message. After
        // a long test, that time has already passed. On a busy machine, the adapter would then report that the process
        // has "crashed with exit code 0".
        await Task.Delay(ExitDelay);
    }
}
