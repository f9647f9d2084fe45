using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Finds the members of a class that Newtonsoft.Json would map to a JSON property, but System.Text.Json does not. The
/// JSON Schema serializer reports them, because a class written for Newtonsoft.Json would otherwise lose those values
/// silently.
/// </summary>
internal static class JsonMembers
{
    /// <summary>Whether two names differ only in case and separators, as naming policies make them.</summary>
    public static bool AreSimilar(string left, string right) =>
        WithoutSeparators(left).Equals(WithoutSeparators(right), StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Returns the name of an unmapped member that Newtonsoft.Json would bind to this JSON property, ignoring case and
    /// separators. Null if there is none.
    /// </summary>
    /// <param name="isMapped">Whether a property of the type already has a counterpart in the schema.</param>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "A member that was trimmed is only left out of the comparison."
    )]
    public static string? FindIntendedMember(string name, JsonTypeInfo type, Func<JsonPropertyInfo, bool> isMapped)
    {
        var mapped = type
            .Properties.Where(isMapped)
            .Select(property => (property.AttributeProvider as MemberInfo)?.Name)
            .ToHashSet();
        var members = type.Type.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);
        foreach (var member in members)
        {
            if (mapped.Contains(member.Name) || IsAlwaysIgnored(member))
                continue;

            if (NewtonsoftName(member) is { } jsonName && AreSimilar(jsonName, name))
                return member.Name;
        }

        return null;
    }

    /// <summary>
    /// Whether reading skips a property that Newtonsoft.Json fills through a private setter or by adding to a list.
    /// </summary>
    public static bool IsFilledOnlyByNewtonsoft(JsonPropertyInfo property, JsonTypeInfo type)
    {
        var creation = property.ObjectCreationHandling
            ?? type.PreferredPropertyObjectCreationHandling
            ?? type.Options.PreferredObjectCreationHandling;
        // System.Text.Json does fill a property that has a setter, a constructor parameter or the Populate setting.
        if (property.Set is not null || property.AssociatedParameter is not null)
            return false;
        if (creation == JsonObjectCreationHandling.Populate || property.AttributeProvider is not PropertyInfo member)
            return false;
        var isCollection =
            member.PropertyType != typeof(string) && member.PropertyType.IsAssignableTo(typeof(IEnumerable));
        var isAutoProperty = member.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;
        var hasAnnotatedSetter = member.CanWrite && FindNewtonsoftAnnotation(member) is not null;
        var hasParameterlessConstructor = type.CreateObject is not null;
        var isFilledByAdding = isCollection && isAutoProperty && hasParameterlessConstructor;
        return hasAnnotatedSetter || isFilledByAdding;
    }

    private static bool IsAlwaysIgnored(MemberInfo member) =>
        member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition == JsonIgnoreCondition.Always;

    private static string WithoutSeparators(string name) =>
        string.Concat(name.Where(letter => letter is not ('_' or '-')));

    private static CustomAttributeData? FindNewtonsoftAnnotation(MemberInfo member) =>
        member.CustomAttributes.FirstOrDefault(attribute =>
            attribute.AttributeType.FullName
                is "Newtonsoft.Json.JsonPropertyAttribute"
                    or "System.Runtime.Serialization.DataMemberAttribute"
        );

    /// <summary>
    /// The JSON name from the member's annotation, or else its own name. Null for a member without an annotation that
    /// is not public and writable.
    /// </summary>
    private static string? NewtonsoftName(MemberInfo member)
    {
        if (FindNewtonsoftAnnotation(member) is not { } annotation)
        {
            var isPublicField = member is FieldInfo { IsPublic: true };
            var isWritablePublicProperty = member is PropertyInfo { CanWrite: true, GetMethod.IsPublic: true };
            return isPublicField || isWritablePublicProperty ? member.Name : null;
        }
        // The name is given as [JsonProperty("id")], [JsonProperty(PropertyName = "id")] or [DataMember(Name = "id")].
        var named = annotation.NamedArguments.Where(argument => argument.MemberName is "PropertyName" or "Name");
        var names = annotation.ConstructorArguments.Concat(named.Select(argument => argument.TypedValue));
        return names.FirstOrDefault().Value as string ?? member.Name;
    }
}
