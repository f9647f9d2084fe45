using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Reading;
using Ottla.Schemas.Values;

namespace Ottla.RecordSets.Erasing;

/// <summary>
/// Finds the partitions that hold keys, by reading them all. A hash cannot tell, because clients use different
/// partitioners and partitions may have been added.
/// </summary>
/// <param name="onMissingSchema">Receives a message for each key that cannot be decoded. It may throw.</param>
public sealed class KeyLocator(IReadOnlyList<ExactKey> keys, RecordDecoder decoder, Action<string> onMissingSchema)
{
    private readonly bool _needsDecoding = keys.Any(key => key.IsText);

    /// <param name="scan">It must read whole partitions with <see cref="IsolationLevel.ReadUncommitted"/>.</param>
    /// <exception cref="RecordSetException">A partition cannot be read.</exception>
    public async Task<List<KeyLocation>> Find(RecordScan scan, CancellationToken cancellation)
    {
        var locations = new Dictionary<(ExactKey Key, TopicPartition Partition, string StoredKey), KeyLocation>();
        await scan.Run(Inspect, cancellation).ConfigureAwait(false);
        return
        [
            .. locations
                .Values.OrderBy(found => found.Partition.Topic, StringComparer.Ordinal)
                .ThenBy(found => found.Partition.Partition),
        ];

        async ValueTask Inspect(ConsumedRecord record)
        {
            if (record.Key is not { } stored)
                return;
            var decoded = _needsDecoding
                ? await decoder.DecodeField(record, isKey: true, cancellation).ConfigureAwait(false)
                : default;
            if (decoded.WithoutSchema is { } field)
                onMissingSchema(decoder.DescribeMissingSchema(record, field));
            foreach (var key in keys)
            {
                if (key.Matches(stored.Span, decoded))
                    Count(key, record, stored.ToArray());
            }
        }

        void Count(ExactKey key, ConsumedRecord record, byte[] stored)
        {
            var partition = new TopicPartition(record.Topic, record.Partition);
            var identity = (key, partition, Convert.ToHexString(stored));
            if (!locations.TryGetValue(identity, out var location))
            {
                var headers = Array.FindAll(record.Headers, header => header.Key == SchemaId.KeyHeader);
                locations[identity] = location = new KeyLocation(key, partition, stored, headers);
            }

            if (record.Value is not null)
                location.Values++;
        }
    }
}
