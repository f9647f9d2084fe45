using Ottla.Protocol.Generator.Model;

namespace Ottla.Protocol.Generator.Parsing;

/// <summary>
/// The mutable form of a message's structure while the code generator resolves its field types and versions.
/// <see cref="Build"/> returns the final, immutable structure.
/// </summary>
internal sealed class StructureDraft(Token at, string name, List<RawField> rawFields)
{
    public Token DeclarationToken => at;

    public string Name => name;

    public List<RawField> RawFields => rawFields;

    public string ClassName { get; set; } = "";

    public List<(Field Field, StructureDraft? Structure)> Fields { get; } = [];

    /// <summary>The message versions in which the structure occurs.</summary>
    public Versions PresentVersions { get; set; } = Versions.None;

    public bool NeedsIsDefault { get; set; }

    public bool IsArrayElement { get; set; }

    public Structure Build(int bytesMin)
    {
        var fields = Fields
            .Select(pair => pair.Field)
            .Where(field => !field.Versions.Intersect(PresentVersions).IsEmpty);
        return new Structure(
            ClassName,
            PresentVersions,
            EquatableArray.From(fields),
            bytesMin,
            NeedsIsDefault,
            IsArrayElement
        );
    }
}
