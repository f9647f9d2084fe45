using System.Collections;
using System.Reflection;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.TestSupport.Nodes;

namespace Ottla.TestSupport.Fuzzing;

/// <summary>Generates requests of any type by reflection, with boundary values in one or more fields.</summary>
/// <remarks>
/// It has no logic per API. The valid base request has one element in each list and names existing resources, so that
/// the handler reaches the invalid field. Fields that a version lacks are omitted.
/// </remarks>
internal sealed class RequestShapes(Topic topic)
{
    /// <summary>
    /// Limits requests with several mutations. Two nested lists of 1,500 elements produce two million results, which is
    /// slow and tests nothing new.
    /// </summary>
    private const int RandomBytesMax = 1 << 20;

    private static readonly Dictionary<Type, PropertyInfo[]> Fields = [];

    private int _correlationId;

    /// <summary>Generates one request for each boundary value of each field in this version.</summary>
    public IEnumerable<HostileRequest> OneFieldAtATime(ApiKey key, short version)
    {
        var type = TypeOf(key);
        var slots = MutableFields(CreateValid(type)).ToList();
        for (var slot = 0; slot < slots.Count; slot++)
        {
            foreach (
                var (name, value) in EdgeValues.Of(
                    slots[slot].Field.PropertyType,
                    slots[slot].Field.GetValue(slots[slot].Owner)
                )
            )
            {
                var request = CreateValid(type);
                var (owner, field) = MutableFields(request).ElementAt(slot);
                field.SetValue(owner, value);
                if (Write(key, version, request, field.Name) is { } frame)
                    yield return new HostileRequest(
                        key,
                        version,
                        $"{field.DeclaringType!.Name}.{field.Name} = {name}",
                        frame
                    );
            }
        }
    }

    /// <summary>Generates a request with boundary values in up to four random fields.</summary>
    public HostileRequest? Random(ApiKey key, short version, Random random)
    {
        var request = CreateValid(TypeOf(key));
        var what = new List<string>();
        for (var changes = 1 + random.Next(4); changes > 0; changes--)
        {
            var slots = MutableFields(request).ToList();
            if (slots.Count == 0)
                break;
            var (owner, field) = slots[random.Next(slots.Count)];
            var edges = EdgeValues.Of(field.PropertyType, field.GetValue(owner)).ToList();
            if (edges.Count == 0)
                continue;
            var (name, value) = edges[random.Next(edges.Count)];
            field.SetValue(owner, value);
            what.Add($"{field.DeclaringType!.Name}.{field.Name} = {name}");
        }

        return Write(key, version, request, null) is { Length: <= RandomBytesMax } frame
            ? new HostileRequest(key, version, string.Join(", ", what), frame)
            : null;
    }

    private static Type TypeOf(ApiKey key) =>
        typeof(ProduceRequest).Assembly.GetType($"Ottla.Protocol.Messages.{key}Request", throwOnError: true)!;

    private static PropertyInfo[] FieldsOf(Type type)
    {
        if (Fields.TryGetValue(type, out var known))
            return known;
        return Fields[type] = [
            .. type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
                .Where(p => p.Name != "UnknownTags" && p.CanWrite),
        ];
    }

    private static IEnumerable<(object Owner, PropertyInfo Field)> MutableFields(object structure)
    {
        foreach (var field in FieldsOf(structure.GetType()))
        {
            var value = field.GetValue(structure);
            if (!IsStructure(field.PropertyType))
                yield return (structure, field);
            var inner = value is IList { Count: > 0 } list ? list[0] : value;
            if (inner is null || !IsStructure(inner.GetType()))
                continue;
            foreach (var slot in MutableFields(inner))
                yield return slot;
        }
    }

    private static bool IsStructure(Type type) => type is { IsClass: true, Namespace: "Ottla.Protocol.Messages" };

    private object CreateValid(Type type)
    {
        var structure = Activator.CreateInstance(type)!;
        foreach (var field in FieldsOf(type))
        {
            if (ValidValue(field.PropertyType, field.Name) is { } value)
                field.SetValue(structure, value);
        }

        return structure;
    }

    /// <summary>Returns a valid value, or null if the default is valid.</summary>
    private object? ValidValue(Type type, string name)
    {
        if (type == typeof(string))
            return Text(name);
        if (type == typeof(Uuid))
            return name == "TopicId" ? topic.Id : null;
        if (type == typeof(Records))
            return Batch.Of("hostile");
        if (type == typeof(ReadOnlyMemory<byte>))
            return new ReadOnlyMemory<byte>([0, 1]);
        if (type == typeof(short))
            return name switch
            {
                "Acks" => (short)1,
                "ReplicationFactor" => (short)1,
                _ => null,
            };
        if (type == typeof(int))
            return Number(name);
        if (IsStructure(type))
            return CreateValid(type);
        if (!typeof(IList).IsAssignableFrom(type))
            return null;
        var list = (IList)Activator.CreateInstance(type)!;
        var element = type.GetGenericArguments()[0];
        list.Add(ValidValue(element, name) ?? Activator.CreateInstance(element));
        return list;
    }

    private string Text(string name) =>
        name switch
        {
            _ when name.Contains("Topic", StringComparison.Ordinal) || name is "Name" or "ResourceName" => topic.Name,
            _ when name.Contains("Group", StringComparison.Ordinal) => "hostile-group",
            "ProtocolType" => "consumer",
            "EntityType" => "user",
            _ => "hostile",
        };

    private static object? Number(string name) =>
        name switch
        {
            "SessionTimeoutMs" or "RebalanceTimeoutMs" => 10_000,
            "TimeoutMs" => 1_000,
            "NumPartitions" => 1,
            "PartitionMaxBytes" or "MaxBytes" => 10_000,
            _ => null,
        };

    /// <summary>
    /// Encodes the frame. Returns null if the version lacks the mutated field or cannot encode its value.
    /// </summary>
    private byte[]? Write(ApiKey key, short version, object request, string? mutatedField)
    {
        while (true)
        {
            try
            {
                var frame = WireClient.Frame(key, (IRequest)request, version, ++_correlationId);
                InsertInvalidUtf8(frame);
                return frame;
            }
            catch (UnsupportedVersionException refused)
                when (refused.FieldName is { } unsupportedField && unsupportedField != mutatedField)
            {
                if (!ResetToDefault(request, unsupportedField))
                    return null;
            }
            catch (Exception unencodable)
                when (unencodable is InvalidOperationException or NullReferenceException or ArgumentNullException)
            {
                return null;
            }
        }
    }

    /// <summary>
    /// Replaces a long run of placeholders with invalid UTF-8. A single placeholder byte is kept, because it may be
    /// part of a length.
    /// </summary>
    private static void InsertInvalidUtf8(Span<byte> frame)
    {
        Span<byte> run = stackalloc byte[64];
        run.Fill((byte)EdgeValues.InvalidUtf8Placeholder);
        var begin = frame.IndexOf(run);
        if (begin < 0)
            return;
        var length = frame[begin..].IndexOfAnyExcept((byte)EdgeValues.InvalidUtf8Placeholder);
        (length < 0 ? frame[begin..] : frame.Slice(begin, length)).Fill(0xff);
    }

    /// <summary>Resets every field with this name to its default, and returns whether any changed.</summary>
    private static bool ResetToDefault(object request, string name)
    {
        var found = false;
        foreach (var (owner, field) in AllFields(request).Where(slot => slot.Field.Name == name).ToList())
        {
            var before = field.GetValue(owner);
            var after = field.GetValue(Activator.CreateInstance(owner.GetType())!);
            found |= !Equals(before, after);
            field.SetValue(owner, after);
        }

        return found;
    }

    private static IEnumerable<(object Owner, PropertyInfo Field)> AllFields(object structure)
    {
        foreach (var field in FieldsOf(structure.GetType()))
        {
            yield return (structure, field);
            IEnumerable<object?> inners = field.GetValue(structure) is IList list
                ? list.Cast<object?>().Take(1)
                : [field.GetValue(structure)];
            foreach (var inner in inners.Where(i => i is not null && IsStructure(i.GetType())))
            {
                foreach (var slot in AllFields(inner!))
                    yield return slot;
            }
        }
    }
}
