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
    /// Call it on the result of <c>ConsumeAsync</c>, as in <c>consumer.ConsumeAsync().Chunk(100)</c>. A consumer that
    /// commits automatically then commits an array only once the loop asks for the next one. With another operator in
    /// between, such as <c>Where</c>, or with a share consumer, the method falls back to LINQ's <c>Chunk</c>. Records
    /// can then be committed before the application has seen them.
    /// </remarks>
    public static IAsyncEnumerable<KafkaRecord<TKey, TValue>[]> Chunk<TKey, TValue>(
        this IAsyncEnumerable<KafkaRecord<TKey, TValue>> source,
        int size
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(size, 1);

        // ConsumeAsync returns this type, and sets ReadInBatches only if the consumer commits automatically.
        if (source is TracedRecordStream<TKey, TValue> { ReadInBatches: { } readInBatches })
            return readInBatches(size);
        return AsyncEnumerable.Chunk(source, size);
    }
}
