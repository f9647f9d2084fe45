namespace Ottla.Runtime.Network;

/// <summary>
/// Connects to the first address of a host name that accepts, with staggered attempts as in RFC 8305.
/// </summary>
/// <remarks>
/// An attempt starts when another one fails or the last one has been silent for <see cref="Delay"/>. Earlier attempts
/// continue. A slow first address can still win. Connections that lose the race are closed.
/// </remarks>
internal static class AddressRace
{
    /// <summary>The connection attempt delay that RFC 8305 recommends.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(250);

    /// <param name="connect">Connects to the address with this index.</param>
    /// <exception cref="IOException">Every address failed; this is the failure of the last one.</exception>
    public static async Task<IByteStream> Connect(
        int addresses,
        Func<int, CancellationToken, Task<IByteStream>> connect,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var attempts = new List<Task<IByteStream>>();
        Task<IByteStream>? winner = null;
        try
        {
            while (true)
            {
                cancellation.ThrowIfCancellationRequested();
                if (attempts.Count < addresses)
                    attempts.Add(connect(attempts.Count, race.Token));
                var awaited = attempts.Where(attempt => !attempt.IsFaulted).ToList<Task>();
                var hasUntriedAddress = attempts.Count < addresses;
                if (hasUntriedAddress)
                {
                    // The newest attempt is awaited even if it has already failed, so that the next attempt then starts
                    // without the delay.
                    awaited.Add(attempts[^1]);
                    awaited.Add(Task.Delay(Delay, time, race.Token));
                }
                else if (awaited.Count == 0)
                {
                    // All addresses have failed, so this await throws the last failure.
                    return await attempts[^1].ConfigureAwait(false);
                }

                await Task.WhenAny(awaited).ConfigureAwait(false);
                winner = attempts.Find(attempt => attempt.IsCompletedSuccessfully);
                if (winner is not null)
                    return winner.Result;
            }
        }
        finally
        {
            race.Cancel();
            foreach (var loser in attempts.Where(attempt => attempt != winner))
                _ = Close(loser);
        }
    }

    private static async Task Close(Task<IByteStream> loser)
    {
        await ((Task)loser).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (loser.IsCompletedSuccessfully)
            loser.Result.Dispose();
    }
}
