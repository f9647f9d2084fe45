using System.Text;
using Ottla.Client.Consuming;
using Ottla.Protocol.Wire;
using Ottla.Schemas.KafkaFormats;

namespace Ottla.RecordSets.Decoding;

/// <summary>Decodes the records of the coordinators' topics to the JSON that the command-line tools print.</summary>
internal static class CoordinatorTopicDecoder
{
    /// <summary>Returns null for a topic that belongs to no coordinator.</summary>
    public static CoordinatorLog? LogOf(string topic) =>
        topic switch
        {
            "__consumer_offsets" => CoordinatorLog.Groups,
            "__transaction_state" => CoordinatorLog.Transactions,
            "__share_group_state" => CoordinatorLog.ShareGroupState,
            _ => null,
        };

    /// <summary>Returns null if the field is null or malformed, or has an unknown record type or version.</summary>
    public static ReadOnlyMemory<byte>? Decode(CoordinatorLog log, ConsumedRecord record, bool isKey)
    {
        if (record.Key is not { Length: >= sizeof(short) } key)
            return null;
        if (CoordinatorRecords.Find(log, StoredRecords.ReadRecordKey(key)) is not { } printer)
            return null;
        if (isKey)
            return ToJson("type", printer.Key, key);
        if (record.Value is not { } value)
            return null;

        // The embedded subscriptions and assignments come from clients, so they can be malformed in a valid record.
        return ToJson("version", printer.ExpandedValue, value) ?? ToJson("version", printer.Value, value);
    }

    private static ReadOnlyMemory<byte>? ToJson(string name, WriteRecord write, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            var json = new JsonText();
            CoordinatorRecords.WriteEnvelope(json, name, write, bytes);
            return Encoding.UTF8.GetBytes(json.ToString());
        }
        catch (Exception unreadable) when (unreadable is MalformedMessageException or UnsupportedVersionException)
        {
            return null;
        }
    }
}
