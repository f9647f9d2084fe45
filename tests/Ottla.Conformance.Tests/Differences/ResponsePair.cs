using Ottla.Conformance.Tests.Comparing;

namespace Ottla.Conformance.Tests.Differences;

/// <summary>Both clusters' responses to one request, each as its values by field path.</summary>
internal sealed class ResponsePair(
    Exchange exchange,
    IReadOnlyDictionary<string, string> kafka,
    IReadOnlyDictionary<string, string> ottla
)
{
    public Exchange Exchange => exchange;

    /// <summary>The error codes anywhere in Kafka's response.</summary>
    public HashSet<ErrorCode> KafkaErrors { get; } = ResponseFields.ErrorsIn(kafka);

    public HashSet<ErrorCode> OttlaErrors { get; } = ResponseFields.ErrorsIn(ottla);

    public bool HasSameErrors => KafkaErrors.SetEquals(OttlaErrors);

    /// <summary>An element that only one response has is one difference, not one for each of its fields.</summary>
    public IEnumerable<Difference> Differences() =>
        kafka
            .Keys.Union(ottla.Keys)
            .Where(field => !IsEqual(field) && IsEqual(ResponseFields.ParentOf(field)))
            .Select(field => new Difference(
                this,
                field,
                kafka.GetValueOrDefault(field),
                ottla.GetValueOrDefault(field)
            ));

    /// <summary>Whether this element of Ottla's response has the value in a field of that name, at any depth.</summary>
    public bool OttlaHas(string element, string name, string value) =>
        ottla.Any(field =>
            field.Key.StartsWith($"{element}/") && field.Key.EndsWith($"/{name}") && field.Value == value
        );

    private bool IsEqual(string field) => kafka.GetValueOrDefault(field) == ottla.GetValueOrDefault(field);
}

/// <summary>A field whose value differs. A value is null if the response lacks the field.</summary>
internal sealed record Difference(ResponsePair Pair, string Field, string? Kafka, string? Ottla)
{
    /// <summary>The field's name without its path, or for an element the name of its list.</summary>
    public string FieldName => Field[(Field.LastIndexOf('/') + 1)..].Split('[')[0];
}
