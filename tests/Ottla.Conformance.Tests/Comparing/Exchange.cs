using Ottla.Conformance.Tests.Clusters;

namespace Ottla.Conformance.Tests.Comparing;

/// <summary>Identifies one request of the script, which both clusters receive.</summary>
/// <param name="Situation">What the request tries, such as "a missing topic".</param>
internal sealed record Exchange(ApiKey Api, short Version, string Situation, Route Route);

/// <summary>A field whose value differs. A value is null if the response lacks the field.</summary>
internal sealed record Difference(Exchange Exchange, string Field, string? Kafka, string? Ottla)
{
    /// <summary>The error codes anywhere in Kafka's response.</summary>
    public required IReadOnlySet<ErrorCode> KafkaErrors { get; init; }

    public required IReadOnlySet<ErrorCode> OttlaErrors { get; init; }

    /// <summary>The field's name without its path, or for an element the name of its list.</summary>
    public string FieldName => Field[(Field.LastIndexOf('/') + 1)..].Split('[')[0];

    public bool IsIn(ApiKey api) => Exchange.Api == api;

    public bool IsIn(params string[] situations) => situations.Contains(Exchange.Situation);
}
