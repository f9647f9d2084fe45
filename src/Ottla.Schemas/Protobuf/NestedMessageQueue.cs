namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Helps to print the nested messages of a Protobuf file or message in their original order. Some are defined
/// implicitly by a field: a map field defines its entry type, and a proto2 group defines its message. This class pairs
/// such messages with their fields, and tracks which messages the printer has already taken.
/// </summary>
/// <remarks>
/// Types are matched by name, because a file that comes from a descriptor is printed before its type names are
/// resolved.
/// </remarks>
internal sealed class NestedMessageQueue
{
    private readonly Queue<ProtoMessage> _pending;
    private readonly HashSet<ProtoMessage> _taken = [];
    private readonly Dictionary<ProtoField, ProtoMessage> _messageByField = [];
    private readonly Dictionary<ProtoMessage, ProtoField> _fieldByMessage = [];

    public NestedMessageQueue(ProtoScope scope)
    {
        _pending = new(scope.Messages);
        var byName = scope.Messages.DistinctBy(inner => inner.Name).ToDictionary(inner => inner.Name);
        foreach (var field in scope.Extensions.Concat((scope as ProtoMessage)?.Fields ?? []))
        {
            var name = field.Type.Text;
            var simpleName = name[(name.LastIndexOf('.') + 1)..];
            if (!byName.TryGetValue(simpleName, out var type))
                continue;
            var definesType = field.IsGroup || IsMapFieldOf(field, type, scope);
            if (definesType && _fieldByMessage.TryAdd(type, field))
                _messageByField[field] = type;
        }
    }

    public ProtoMessage? DefinedBy(ProtoField field) => _messageByField.GetValueOrDefault(field);

    /// <summary>
    /// Dequeues the messages up to and including <paramref name="upTo"/>, or all remaining ones if it is null. Each
    /// comes with the map or group field that defines it, or with null for an ordinary message.
    /// </summary>
    public IEnumerable<(ProtoMessage Message, ProtoField? Field)> Take(ProtoMessage? upTo)
    {
        while ((upTo is null || !_taken.Contains(upTo)) && _pending.TryDequeue(out var next))
        {
            _taken.Add(next);
            yield return (next, _fieldByMessage.GetValueOrDefault(next));
        }
    }

    /// <summary>
    /// Whether the field and the message are what a map declaration expands to: a map named `tags` becomes `repeated
    /// TagsEntry tags`, with a nested message `TagsEntry`.
    /// </summary>
    private static bool IsMapFieldOf(ProtoField field, ProtoMessage entryType, ProtoScope scope)
    {
        if (field is not { IsRepeated: true, Extendee: null, Oneof: null })
            return false;

        if (
            !entryType.IsMapEntry
            || entryType.Fields.Count != 2
            || entryType.Name != ProtoField.EntryNameOf(field.Name)
        )
            return false;

        // The field must refer to this scope's message, not to one of the same name elsewhere.
        var typeName = field.Type.Text;
        return typeName == entryType.Name
            || typeName.EndsWith($"{scope.Name}.{entryType.Name}", StringComparison.Ordinal);
    }
}
