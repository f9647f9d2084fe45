using System.Text;
using Ottla.Client.Consuming;
using Ottla.Protocol.Wire;
using Ottla.Schemas.KafkaFormats;

namespace Ottla.Cli.Formatters;

/// <summary>
/// Prints the selected record types of a coordinator's topic as JSON objects without line breaks, and skips all others.
/// </summary>
internal sealed class CoordinatorFormatter(CoordinatorLog log, params short[] types) : IRecordFormatter
{
    public void Write(ConsumedRecord record, Stream output)
    {
        if (record.Key is not { } key)
            return;
        try
        {
            var type = StoredRecords.ReadRecordKey(key);
            if (!types.Contains(type) || CoordinatorRecords.Find(log, type) is not { } recordType)
                return;
            var json = new JsonText();
            json.BeginObject();
            json.Name("key");
            CoordinatorRecords.WriteEnvelope(json, "type", recordType.Key, key);
            json.Name("value");
            if (record.Value is { } value)
                CoordinatorRecords.WriteEnvelope(json, "version", recordType.Value, value);
            else
                json.Null();
            json.EndObject();
            output.Write(Encoding.UTF8.GetBytes(json.ToString()));
        }
        catch (Exception unreadable) when (unreadable is MalformedMessageException or UnsupportedVersionException)
        {
            throw new FormatException(unreadable.Message, unreadable);
        }
    }
}
