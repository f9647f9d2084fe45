using System.Text;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// A canonical form of a parsed JSON Schema or subschema (a shape), with which the compatibility check recognizes
/// unchanged parts. Shapes with equal keywords and pairwise equal children accept the same values.
/// </summary>
internal sealed class CanonicalShape
{
    public CanonicalShape(JsonShape shape)
    {
        var text = new StringBuilder(
            $"{(int)shape.Types} {shape.IsOneOf} {shape.IsFalse} {shape.HasUniqueItems} {shape.AllowedValues?.Count}"
        );
        AddSortedValues("enum", shape.AllowedValues?.Keys);
        AddSortedValues("bound", shape.Bounds.Select(bound => $"{bound.Key}={bound.Value}"));
        AddSortedValues("required", shape.Required);
        if (shape.Pattern is not null)
            AddSortedValues("pattern", [shape.Pattern.Text]);
        if (shape.MetaSchema is not null)
            AddSortedValues("meta", [shape.MetaSchema]);
        Add("allOf", shape.Parts ?? []);
        Add("anyOf", shape.Branches ?? []);
        Add("prefixItems", shape.PrefixItems);
        Add("if", [shape.Condition?.If, shape.Condition?.Then, shape.Condition?.Else]);
        Add("unevaluated", [shape.Unevaluated?.Scope, shape.Unevaluated?.Properties, shape.Unevaluated?.Items]);

        // These keywords have one subschema each. The position in this list tells them apart.
        Add("single", [shape.Not, shape.AdditionalProperties, shape.PropertyNames, shape.Items, shape.Contains]);
        AddChildrenByName("property", shape.Properties);
        AddChildrenByName("dependency", shape.Dependencies);
        AddChildrenByName(
            "patternProperty",
            shape.PatternProperties.Select(entry => KeyValuePair.Create(entry.Pattern.Text, entry.Shape))
        );
        Keywords = text.ToString();

        void AddSortedValues(string keyword, IEnumerable<string>? words)
        {
            foreach (var word in (words ?? []).Order(StringComparer.Ordinal))
                text.Append(keyword).AppendQuoted(word);
        }

        void Add(string keyword, IEnumerable<JsonShape?> children)
        {
            foreach (var (at, child) in children.Index())
            {
                if (child is null)
                    continue;
                text.Append(keyword).Append(at);
                Children.Add(child);
            }
        }

        void AddChildrenByName(string keyword, IEnumerable<KeyValuePair<string, JsonShape>> children)
        {
            text.Append(keyword);
            foreach (var (name, child) in children.OrderBy(entry => entry.Key, StringComparer.Ordinal))
            {
                text.AppendQuoted(name);
                Children.Add(child);
            }
        }
    }

    /// <summary>
    /// Encodes the shape's own constraints, and the keyword that each child belongs to. Names are sorted, so their
    /// order in the schema does not matter. The text is only compared, never parsed or shown.
    /// </summary>
    public string Keywords { get; }

    /// <summary>The subschemas, in the order in which <see cref="Keywords"/> mentions them.</summary>
    public List<JsonShape> Children { get; } = [];
}
