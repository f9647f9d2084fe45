using System.Text;
using Ottla.Broker.Replication;
using Ottla.Configuration.Settings;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Wire;
using Ottla.Registry;
using Ottla.Schemas.Values;

namespace Ottla.Broker.SchemaRegistry;

/// <summary>A record that names no schema of its topic.</summary>
/// <param name="Index">The record's index in its batch.</param>
/// <param name="Message">The error message for the producer.</param>
/// <param name="IsUnknownId">
/// Whether the record has a schema ID that this node does not find in the subject. The ID may have been registered
/// since this node last read `_schemas`.
/// </param>
internal sealed record SchemaViolation(int Index, string Message, bool IsUnknownId);

/// <summary>
/// Checks that each key and value of a produced batch carries the ID of a registered schema. The schema must be in the
/// subject that the topic's subject name strategy selects, such as `orders-value`. Payloads are not parsed.
/// </summary>
internal static class SchemaValidation
{
    private static readonly byte[] _keyHeader = Encoding.UTF8.GetBytes(SchemaId.KeyHeader);
    private static readonly byte[] _valueHeader = Encoding.UTF8.GetBytes(SchemaId.ValueHeader);

    /// <summary>
    /// Returns the batch's first violation. Returns null if there is none, or if the batch is malformed, which Produce
    /// then reports with its own error.
    /// </summary>
    /// <remarks>
    /// Subjects that are named after the record need the schema parsed. That is too slow for a connection's thread,
    /// which passes false for <paramref name="mayParseSchemas"/>. A schema whose record name is not known yet is then
    /// reported as an unknown ID, and the caller can check again on another thread.
    /// </remarks>
    public static SchemaViolation? Check(
        ReadOnlySpan<byte> batch,
        HostedTopic topic,
        RegistryService registry,
        long nowMs,
        bool mayParseSchemas
    )
    {
        var policy = topic.Policy;
        if (!BatchValidator.Validate(batch, policy.Rules, nowMs).IsValid)
            return null;
        var keyValidator = policy.ValidatesKeySchemas
            ? new FieldValidator(topic.Name, "key", _keyHeader, policy.KeySubjects, registry, mayParseSchemas)
            : null;
        var valueValidator = policy.ValidatesValueSchemas
            ? new FieldValidator(topic.Name, "value", _valueHeader, policy.ValueSubjects, registry, mayParseSchemas)
            : null;
        try
        {
            using var records = BatchRecords.Open(batch, policy.Log.DecompressedBytesMax);
            return FirstViolation(records, keyValidator, valueValidator);
        }
        catch (MalformedMessageException tooLarge)
        {
            // The batch is valid, so it can only have exceeded the memory for one decompressed batch.
            var message = $"The schema IDs cannot be validated. {tooLarge.Message} Send smaller batches.";
            return new SchemaViolation(Index: 0, message, IsUnknownId: false);
        }
    }

    private static SchemaViolation? FirstViolation(
        in BatchRecords records,
        FieldValidator? keyValidator,
        FieldValidator? valueValidator
    )
    {
        var index = 0;
        foreach (var record in records)
        {
            var violation = keyValidator?.Check(record.Key, record.Headers, index);
            violation ??= valueValidator?.Check(record.Value, record.Headers, index);
            if (violation is not null)
                return violation;
            index++;
        }

        return null;
    }

    /// <summary>
    /// Validates either the keys or the values of one batch. Most records of a batch have the same schema ID, so the
    /// last valid ID is remembered.
    /// </summary>
    private sealed class FieldValidator(
        string topic,
        string fieldName,
        byte[] headerName,
        SubjectNameStrategy strategy,
        RegistryService registry,
        bool mayParseSchemas
    )
    {
        /// <summary>
        /// The whole subject for TopicNameStrategy (`orders-value`). For the other strategies, the part before the
        /// record name (`orders-`, or nothing).
        /// </summary>
        private readonly string _subjectOrPrefix = strategy switch
        {
            SubjectNameStrategy.TopicName => $"{topic}-{fieldName}",
            SubjectNameStrategy.TopicRecordName => $"{topic}-",
            _ => "",
        };

        private SchemaId? _lastValidId;

        public SchemaViolation? Check(NullableBytes field, RecordHeaders headers, int index)
        {
            if (field.IsNull)
                return null;
            // A schema ID in a header takes precedence over one at the start of the payload.
            var schemaId = SchemaId.Read(field.Span);
            foreach (var header in headers)
            {
                if (header.KeyUtf8.SequenceEqual(headerName) && !header.Value.IsNull)
                    schemaId = SchemaId.Read(header.Value.Span);
            }

            if (schemaId is not { } id)
                return new(
                    index,
                    $"The {fieldName} has no schema ID, which confluent.{fieldName}.schema.validation of topic {topic} requires",
                    IsUnknownId: false
                );
            if (id == _lastValidId)
                return null;
            var isByTopic = strategy == SubjectNameStrategy.TopicName;
            var isRegistered = isByTopic
                ? registry.IsRegistered(_subjectOrPrefix, id)
                : registry.IsRegisteredByRecordName(_subjectOrPrefix, id, mayParseSchemas);
            if (!isRegistered)
                return new(
                    index,
                    $"The {fieldName} has schema {id}, which is not in subject {_subjectOrPrefix}{(isByTopic ? "" : "<record name>")}",
                    IsUnknownId: true
                );
            _lastValidId = id;
            return null;
        }
    }
}
