using Ottla.Client.Producing.Transactions;

namespace Ottla.Client.Producing;

/// <summary>
/// Tracks a send from its call until its record is queued or refused, so that no flush, commit or close overlooks it.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A send is counted before it checks that the producer still accepts sends. A commit or close first stops accepting
/// them and then flushes. Each concurrent send is therefore either refused or awaited by that flush.
/// </remarks>
internal sealed class SendAdmission(RecordAccumulator accumulator, ProducerTransactions? transactions)
{
    /// <summary>
    /// Runs the steps that queue a record. If they throw, the open transaction fails, because the caller may not await
    /// the send and would then commit without its record.
    /// </summary>
    public async ValueTask Run(Func<FlushGeneration, ValueTask> send)
    {
        var generation = accumulator.BeginSend();
        var isAdmitted = false;
        try
        {
            ObjectDisposedException.ThrowIf(accumulator.IsClosing, typeof(Producer));
            transactions?.ThrowIfNotOpen();
            isAdmitted = true;
            await send(generation).ConfigureAwait(false);
        }
        catch (Exception refusal) when (isAdmitted)
        {
            transactions?.MarkIncomplete(refusal);
            throw;
        }
        finally
        {
            accumulator.EndSend(generation);
        }
    }

    /// <summary>Fails the open transaction for a send that has thrown before it could be admitted.</summary>
    public void OnInvalidSend(Exception refusal) => transactions?.MarkIncompleteIfAcceptingSends(refusal);
}
