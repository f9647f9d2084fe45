using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace Ottla.Conformance.Tests.Clusters;

/// <summary>Reads the fields of generated messages by reflection.</summary>
internal static class MessageFields
{
    private static readonly ConcurrentDictionary<Type, PropertyInfo[]> _byType = new();

    public static ApiKey KeyOf(IRequest request) => Enum.Parse<ApiKey>(request.GetType().Name[..^"Request".Length]);

    public static bool IsStructure(object? value) => value?.GetType().Namespace == typeof(ProduceRequest).Namespace;

    public static PropertyInfo[] Of(object structure) =>
        _byType.GetOrAdd(structure.GetType(), type =>
            [.. type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(field => field.CanWrite)]
        );

    /// <summary>Returns the fields of a message and of all structures in it, outer ones first.</summary>
    public static IEnumerable<(object Owner, PropertyInfo Field)> Nested(object message)
    {
        var pending = new Queue<object>([message]);
        while (pending.TryDequeue(out var structure))
        {
            foreach (var field in Of(structure))
            {
                yield return (structure, field);
                var value = field.GetValue(structure);
                var values = value is IList list ? list.Cast<object?>() : [value];
                foreach (var inner in values.Where(IsStructure))
                    pending.Enqueue(inner!);
            }
        }
    }
}
