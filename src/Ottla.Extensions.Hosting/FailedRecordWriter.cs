using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Client.Admin;
using RawMessage = Ottla.Client.KafkaMessage<System.ReadOnlyMemory<byte>?, System.ReadOnlyMemory<byte>?>;
using RawProducer = Ottla.Client.IKafkaProducer<System.ReadOnlyMemory<byte>?, System.ReadOnlyMemory<byte>?>;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Copies a record that the application's handler has failed to process to a retry or dead-letter topic. Added headers
/// name the record's origin and the exception. It always uses <c>acks=all</c>, whatever the client's defaults are.
/// </summary>
/// <remarks>
/// If the copy is too large for the topic, it tries in this order: with compression, without the value, and with
/// nothing but the origin headers.
/// </remarks>
internal sealed class FailedRecordWriter(IKafkaClient client, string groupId, TimeProvider time, ILogger log)
    : IAsyncDisposable
{
    private const int ExceptionMessageCharsMax = 1_000;

    private static readonly string[] OriginHeaders =
    [
        DeadLetterHeaders.Topic,
        DeadLetterHeaders.Partition,
        DeadLetterHeaders.Offset,
        DeadLetterHeaders.Timestamp,
        DeadLetterHeaders.Group,
        DeadLetterHeaders.ExceptionType,
    ];

    private readonly RawProducer _producer = CreateProducer(client, compresses: false);

    /// <summary>
    /// The fallback for a record that is too large, which may have fit into its own topic only because its producer
    /// compressed it.
    /// </summary>
    private readonly Lazy<RawProducer> _compressingProducer = new(() => CreateProducer(client, compresses: true));

    /// <summary>
    /// Writes a copy of the record. Returns false if it is too large for the topic and
    /// <paramref name="isDeadLetter"/> is false.
    /// </summary>
    /// <param name="isFromRetryTopic">
    /// The record comes from a retry topic, so its headers already name its origin.
    /// </param>
    /// <param name="isDeadLetter">
    /// False for a retry topic. A dead letter that is too large is replaced by one without a value, whose headers
    /// identify the original.
    /// </param>
    /// <exception cref="BrokerException">The record was not written.</exception>
    public async Task<bool> Write<TKey, TValue>(
        string topic,
        KafkaRecord<TKey, TValue> record,
        bool isFromRetryTopic,
        Exception error,
        bool isDeadLetter,
        CancellationToken cancellationToken
    )
    {
        var headers = HeadersOf(record, isFromRetryTopic, error);
        headers[DeadLetterHeaders.RetryTimestamp] = isDeadLetter
            ? null
            : time.GetUtcNow().ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
        var copy = new RawMessage(topic, record.RawKey, record.RawValue)
        {
            Headers = headers,
            Partition = topic == record.Topic ? record.Partition : null,
        };
        if (await SendUnlessTooLarge(_producer, copy, cancellationToken).ConfigureAwait(false))
            return true;
        if (await SendUnlessTooLarge(_compressingProducer.Value, copy, cancellationToken).ConfigureAwait(false))
            return true;
        if (!isDeadLetter)
            return false;

        // The value is empty, because null would be a tombstone.
        headers[DeadLetterHeaders.Omitted] = "value";
        var withoutValue = new RawMessage(topic, record.RawKey, Array.Empty<byte>()) { Headers = headers };
        if (!await SendUnlessTooLarge(_producer, withoutValue, cancellationToken).ConfigureAwait(false))
            await _producer.SendAsync(OriginOnly(topic, record, headers), cancellationToken).ConfigureAwait(false);

        HostingLog.LogTooLarge(
            log,
            groupId,
            record.ToString(),
            topic,
            "its dead letter has no value and refers to the original"
        );
        return true;
    }

    public async ValueTask DisposeAsync()
    {
        await _producer.DisposeAsync().ConfigureAwait(false);
        if (_compressingProducer.IsValueCreated)
            await _compressingProducer.Value.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// The last resort if even the key or the headers are too large: a record with only the headers that identify the
    /// original.
    /// </summary>
    private static RawMessage OriginOnly<TKey, TValue>(
        string topic,
        KafkaRecord<TKey, TValue> record,
        KafkaHeaders headers
    )
    {
        var origin = new KafkaHeaders { [DeadLetterHeaders.Omitted] = "record" };
        foreach (var name in OriginHeaders)
            origin[name] = headers[name];

        // A compacted topic requires a key and keeps only one record per key, so the key must be unique. It is the
        // original's position, such as "orders-0@42".
        var key = Encoding.UTF8.GetBytes(record.ToString());
        return new(topic, key, Array.Empty<byte>()) { Headers = origin };
    }

    private static RawProducer CreateProducer(IKafkaClient client, bool compresses) =>
        client.CreateProducer<ReadOnlyMemory<byte>?, ReadOnlyMemory<byte>?>(options =>
        {
            options.Acks = KafkaAcks.All;
            options.TransactionalId = null;

            // The client's raw Kafka properties would otherwise override the options that are set here.
            options.IgnoredProperties = ["acks", "transactional.id", "max.request.size"];

            // The producer checks this limit before it compresses, so the compressing producer leaves the check to the
            // broker.
            options.MaxRequestSize = compresses ? int.MaxValue : HostedDeadLetters.UncompressedBytesMax;
            if (!compresses)
                return;
            options.Compression = KafkaCompression.Zstd;
            options.IgnoredProperties = [.. options.IgnoredProperties, "compression.type"];
        });

    private static async Task<bool> SendUnlessTooLarge(
        RawProducer producer,
        RawMessage message,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await producer.SendAsync(message, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (BrokerException refused) when (refused.IsTooLarge)
        {
            return false;
        }
    }

    private KafkaHeaders HeadersOf<TKey, TValue>(
        KafkaRecord<TKey, TValue> record,
        bool isFromRetryTopic,
        Exception error
    )
    {
        var headers = new KafkaHeaders(record.Headers);
        if (!isFromRetryTopic)
        {
            headers[DeadLetterHeaders.Topic] = record.Topic;
            headers[DeadLetterHeaders.Partition] = record.Partition.ToString(CultureInfo.InvariantCulture);
            headers[DeadLetterHeaders.Offset] = record.Offset.ToString(CultureInfo.InvariantCulture);
            headers[DeadLetterHeaders.Timestamp] = record
                .Timestamp.ToUnixTimeMilliseconds()
                .ToString(CultureInfo.InvariantCulture);
        }

        headers[DeadLetterHeaders.Group] = groupId;
        headers[DeadLetterHeaders.ExceptionType] = error.GetType().FullName;
        var message = error.Message;
        headers[DeadLetterHeaders.ExceptionMessage] = message[..Math.Min(message.Length, ExceptionMessageCharsMax)];
        return headers;
    }
}
