using System.Collections;
using System.Text;
using Ottla.Conformance.Tests.Clusters;
using Ottla.Protocol.Batches;

namespace Ottla.Conformance.Tests.Comparing;

/// <summary>Turns a response into its values by path, such as `response/Topics[orders]/ErrorCode`.</summary>
/// <remarks>
/// Kafka builds many lists from hash tables. So an element with a name or number of its own is found by that, and only
/// other elements by their position.
/// </remarks>
internal sealed class ResponseFields(VaryingValues varying)
{
    /// <summary>The value of a structure itself.</summary>
    public const string Present = "present";

    private const string Root = "response";
    private const string Closed = "a closed connection";

    /// <summary>The fields that identify an element of a list.</summary>
    private static readonly HashSet<string> _identifiers =
    [
        "ApiKey",
        "BrokerId",
        "Entity",
        "EntityName",
        "EntityType",
        "Feature",
        "GroupId",
        "Index",
        "Key",
        "LogDir",
        "MemberId",
        "Name",
        "NodeId",
        "Partition",
        "PartitionId",
        "PartitionIndex",
        "Principal",
        "Operation",
        "ResourceName",
        "ResourceType",
        "Topic",
        "TopicId",
        "TopicName",
        "TransactionalId",
        "User",
        "Mechanism",
    ];

    /// <summary>The lists of plain values whose order has no meaning.</summary>
    private static readonly HashSet<string> _sets =
    [
        "Partitions",
        "SubscribedTopicNames",
        "UnknownStateFilters",
        "RequestedMetrics",
    ];

    public static string ParentOf(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];

    public static HashSet<ErrorCode> ErrorsIn(IReadOnlyDictionary<string, string> fields) =>
        [
            .. fields
                .Where(field => field.Key.EndsWith("ErrorCode"))
                .Select(field => Enum.Parse<ErrorCode>(field.Value))
                .Where(error => error != ErrorCode.None),
        ];

    /// <param name="response">Null if the node has closed the connection.</param>
    public Dictionary<string, string> Of(IResponse? response)
    {
        var fields = new Dictionary<string, string>();
        if (response is null)
            fields[Root] = Closed;
        else
            AddStructure(fields, Root, response);
        return fields;
    }

    private void AddStructure(Dictionary<string, string> fields, string path, object structure)
    {
        fields[path] = Present;
        foreach (var field in MessageFields.Of(structure))
        {
            var value = field.GetValue(structure);
            var fieldPath = $"{path}/{field.Name}";
            if (MessageFields.IsStructure(value))
                AddStructure(fields, fieldPath, value!);
            else if (value is IList list && IsOfStructures(list))
                AddElements(fields, fieldPath, list);
            else
                fields[fieldPath] = VaryingValues.IsMetadataOffset(structure, value)
                    ? "a number"
                    : Show(field.Name, value);
        }
    }

    private static bool IsOfStructures(IList list) =>
        list.GetType().GenericTypeArguments is [var element] && element.Namespace == typeof(ProduceRequest).Namespace;

    private void AddElements(Dictionary<string, string> fields, string path, IList elements)
    {
        fields[path] = "a list";
        var occurrences = new Dictionary<string, int>();
        // Kafka shuffles the results of DeleteTopics, where one topic can be both named and given by its ID.
        foreach (var element in elements.Cast<object>().OrderBy(IsDeletionById))
        {
            var identity = IdentityOf(element).Replace('/', '\\');
            var occurrence = occurrences[identity] = occurrences.GetValueOrDefault(identity) + 1;
            AddStructure(fields, occurrence == 1 ? $"{path}[{identity}]" : $"{path}[{identity}#{occurrence}]", element);
        }
    }

    private static bool IsDeletionById(object element) =>
        element is DeleteTopicsResponse.DeletableTopicResult { TopicId.IsZero: false };

    private string IdentityOf(object element)
    {
        var parts = new List<string>();
        foreach (var field in MessageFields.Of(element).Where(field => _identifiers.Contains(field.Name)))
        {
            var value = field.GetValue(element);
            if (value is IList structures)
                parts.AddRange(structures.Cast<object>().Select(IdentityOf).Order());
            else if (value is not (null or "" or Uuid { IsZero: true }) && !IsIdAfterName(value, parts))
                parts.Add(Show(field.Name, value).Trim('"'));
        }

        return string.Join(' ', parts);
    }

    private static bool IsIdAfterName(object value, List<string> earlierParts) =>
        value is Uuid && earlierParts.Count > 0;

    private string Show(string field, object? value)
    {
        if (varying.Placeholder(field, value) is { } placeholder)
            return placeholder;

        return value switch
        {
            null or Records { IsNull: true } => "null",
            string text => $"\"{varying.WithPlaceholders(text)}\"",
            Records records => $"[{string.Join(", ", ShowBatches(records.Memory))}]",
            ReadOnlyMemory<byte> bytes => $"0x{Convert.ToHexString(bytes.Span)}",
            UnknownTag tag => $"tag {tag.Tag}",
            IEnumerable list => ShowList(field, list),
            _ => $"{value}",
        };
    }

    private string ShowList(string field, IEnumerable list)
    {
        var items = list.Cast<object?>().Select(item => Show(field, item));
        return $"[{string.Join(", ", _sets.Contains(field) ? items.Order() : items)}]";
    }

    /// <summary>Shows what a client reads, because two compressors can encode the same records differently.</summary>
    private List<string> ShowBatches(ReadOnlyMemory<byte> bytes)
    {
        var batches = new List<string>();
        while (BatchHeader.TryRead(bytes.Span, out var header) && header.SizeInBytes <= bytes.Length)
        {
            var batch = bytes.Span[..header.SizeInBytes];
            var text = new StringBuilder(
                $"offsets {header.BaseOffset}-{header.LastOffset} epoch {header.PartitionLeaderEpoch}"
            );
            text.Append(
                $" attributes {header.Attributes} time {Show("", header.MaxTimestamp)} valid {header.HasValidCrc(batch)}"
            );
            text.Append(
                $" producer {Show("ProducerId", header.ProducerId.Value)}:{header.ProducerEpoch}:{header.BaseSequence}"
            );
            using var records = BatchRecords.Open(batch);
            foreach (var record in records)
                text.Append($" {Convert.ToHexString(record.Key.Span)}={Convert.ToHexString(record.Value.Span)}");
            batches.Add(text.ToString());
            bytes = bytes[header.SizeInBytes..];
        }

        if (!bytes.IsEmpty)
            batches.Add("a partial batch");
        return batches;
    }
}
