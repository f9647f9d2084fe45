using Ottla.Protocol.Generator.Model;

namespace Ottla.Protocol.Generator.Emission;

/// <summary>
/// Writes the member that prints a stored record as JSON, the way Apache Kafka's dump tool prints it.
/// </summary>
/// <remarks>
/// A field is printed in the versions that have it, and a tagged field only if it differs from its default. Requests
/// and responses are never printed, so they omit this method, which would double their code size.
/// </remarks>
internal sealed class JsonEmitter(CodeWriter code, Message message, Structure structure)
{
    private readonly Versions _present = structure.PresentVersions;

    public void Emit()
    {
        code.Open("public void WriteJson(JsonText json, short version)");
        if (structure == message.Root)
            code.Line(
                "if (!Versions.Contains(version)) throw UnsupportedVersionException.Of("
                    + $"nameof({message.Name}), version, Versions);"
            );
        code.Line("json.BeginObject();");
        foreach (var field in structure.Fields)
            Emit(field);
        code.Line("json.EndObject();");
        code.Close();
    }

    private void Emit(Field field)
    {
        var conditions = new List<string>();
        if (FieldCode.VersionCondition(field.Versions, _present) is { } versions)
            conditions.Add(versions);
        if (field.IsTagged)
            conditions.Add($"({FieldCode.DiffersFromDefault(field)})");
        code.Open(conditions.Count > 0 ? $"if ({string.Join(" && ", conditions)})" : "");
        code.Line($"json.Name(\"{char.ToLowerInvariant(field.Name[0])}{field.Name.Substring(1)}\");");

        // The Records type represents null itself, so it needs no null check.
        var isRecords = field.Type is { Scalar: Scalar.Records, IsArray: false };
        var isNullable = field.IsNullable && !isRecords;
        var nullCheck = isNullable ? $"if ({field.Name} is null) json.Null(); else " : "";
        if (!field.Type.IsArray)
            code.Line(nullCheck + Value(field, field.Name));
        else
        {
            code.Open(nullCheck);
            code.Line("json.BeginArray();");
            code.Line($"foreach (var item in {field.Name}) {Value(field, "item")}");
            code.Line("json.EndArray();");
            code.Close();
        }
        code.Close();
    }

    private static string Value(Field field, string name) =>
        field.Type.Scalar switch
        {
            Scalar.Structure => $"{name}.WriteJson(json, version);",
            Scalar.Error => $"json.Value((short){name});",
            Scalar.Bytes when field.IsNullable && !field.Type.IsArray => $"json.Value({name}.Value);",
            _ => $"json.Value({name});",
        };
}
