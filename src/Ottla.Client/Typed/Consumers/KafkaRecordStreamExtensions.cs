namespace Ottla.Client;

/// <summary>
/// Replaces LINQ's <c>Chunk</c> for consumed records. A consumer treats a record as finished, and may commit it, as
/// soon as the next record is requested. LINQ's operator reads ahead to fill an array, so records could be committed
/// before the application has seen them.
/// </summary>
public static class KafkaRecordStreamExtensions
{
    /// <summary>
    /// Splits records into arrays. Prefer <c>ConsumeBatchesAsync</c>, which also limits the wait for a full batch.
    /// </summary>
    /// <remarks>
    /// Directly after <c>ConsumeAsync</c> of a consumer that commits automatically, an array is finished when the loop
    /// asks for the next one. After another operator, or with a share consumer, this is LINQ's operator, and buffered
    /// records count as finished.
    /// </remarks>
    public static IAsyncEnumerable<KafkaRecord<TKey, TValue>[]> Chunk<TKey, TValue>(
        this IAsyncEnumerable<KafkaRecord<TKey, TValue>> source,
        int size
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(size, 1);
        return (source as TracedRecordStream<TKey, TValue>)?.ReadInBatches?.Invoke(size)
            ?? AsyncEnumerable.Chunk(source, size);
    }
}
