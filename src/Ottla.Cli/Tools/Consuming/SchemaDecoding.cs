using Ottla.Cli.Options;
using Ottla.Client.Consuming;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tools.Consuming;

/// <summary>
/// Replaces the keys and values that have a schema ID with their JSON, before a console consumer prints them.
/// </summary>
internal sealed class SchemaDecoding(RegistryClient client, CliContext context)
{
    private readonly RegistrySchemas _schemas = new(client);

    /// <exception cref="ToolException">The registry failed.</exception>
    public async ValueTask<ConsumedRecord> Decode(ConsumedRecord record) =>
        record with
        {
            Key = await DecodeField(record, record.Key, isKey: true),
            Value = await DecodeField(record, record.Value, isKey: false),
        };

    private async ValueTask<ReadOnlyMemory<byte>?> DecodeField(
        ConsumedRecord record,
        ReadOnlyMemory<byte>? field,
        bool isKey
    )
    {
        if (field is not { } bytes || FramedField.Of(bytes, record.Headers, isKey) is not { } framed)
            return field;
        try
        {
            if (await _schemas.Decode(framed with { Topic = record.Topic }, context.Cancelled) is { } json)
                return json;
        }
        catch (RegistryException failure)
        {
            throw new ToolException(failure.Message);
        }

        context.Warn(
            $"some {(isKey ? "keys" : "values")} of {record.Topic} have an unknown schema ID or do not match their schema, and are printed as they are."
        );
        return field;
    }
}
