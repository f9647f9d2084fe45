using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;

namespace Ottla.Conformance.Tests.Differences;

/// <summary>One statement about Ottla's response, and the differences from Kafka's that follow from it.</summary>
internal sealed record Statement(string Text, Func<Difference, bool> Explains);

/// <summary>Selects requests of the script, and states how Ottla's responses to them differ from Kafka's.</summary>
/// <remarks>A field that no statement names must have Kafka's value. Values have the form of a transcript's.</remarks>
internal sealed record OttlaResult
{
    private OttlaResult() { }

    /// <summary>Selects the requests of all APIs.</summary>
    public static OttlaResult Anywhere { get; } = new();

    /// <summary>Empty to select every situation.</summary>
    public IReadOnlyList<string> Situations { get; private init; } = [];

    public IReadOnlyList<Statement> Statements { get; private init; } = [];

    /// <summary>The only error code in each selected response, or null if this result does not state it.</summary>
    public ErrorCode? Error { get; private init; }

    private ApiKey? Api { get; init; }

    private Func<ResponsePair, bool> Filter { get; init; } = _ => true;

    public static OttlaResult For(ApiKey api, params string[] situations) =>
        new() { Api = api, Situations = situations };

    public OttlaResult Where(Func<ResponsePair, bool> filter) =>
        this with
        {
            Filter = pair => Filter(pair) && filter(pair),
        };

    public OttlaResult At(Listener listener) => Where(pair => pair.Exchange.Route.Listener == listener);

    public OttlaResult From(params User[] users) => Where(pair => users.Contains(pair.Exchange.Route.User));

    public OttlaResult InVersions(short first, short last = short.MaxValue) =>
        Where(pair => pair.Exchange.Version >= first && pair.Exchange.Version <= last);

    /// <summary>Selects the requests to which Kafka returns only this error, or with `None` no error.</summary>
    public OttlaResult WhereKafkaReturns(ErrorCode error) => Where(pair => IsOnly(error, pair.KafkaErrors));

    /// <summary>States the error of the response or of its elements. `None` means no error anywhere.</summary>
    public OttlaResult Returns(ErrorCode error) =>
        (this with { Error = error }).State($"the error is {error}", difference =>
            difference.FieldName.EndsWith(nameof(ErrorCode)) && IsOnly(error, difference.Pair.OttlaErrors)
        );

    public OttlaResult With(string field, string value) => With(field, value, difference => difference.Ottla == value);

    public OttlaResult With(string field, string description, Func<Difference, bool> holds) =>
        State($"{field} is {description}", difference => difference.FieldName == field && holds(difference));

    /// <summary>States that the list has an element which Kafka's lacks, and some values in that element.</summary>
    public OttlaResult Adds(string list, params (string Field, string Value)[] values) =>
        With(list, "longer", difference =>
            difference.Ottla == ResponseFields.Present
            && HasKnownErrors(difference.Pair)
            && values.All(inner => difference.Pair.OttlaHas(difference.Field, inner.Field, inner.Value))
        );

    /// <summary>States that the list has a second element for a name that the request has twice.</summary>
    public OttlaResult Repeats(string list) =>
        With(list, "repeated", difference =>
            difference.Kafka is null && difference.Field.EndsWith("#2]") && HasKnownErrors(difference.Pair)
        );

    public OttlaResult Omits(string list) =>
        With(list, "shorter", difference => difference.Ottla is null && HasKnownErrors(difference.Pair));

    public OttlaResult State(string text, Func<Difference, bool> explains) =>
        this with
        {
            Statements = [.. Statements, new(text, explains)],
        };

    public bool Selects(ResponsePair pair) =>
        (Api is null || Api == pair.Exchange.Api)
        && (Situations.Count == 0 || Situations.Contains(pair.Exchange.Situation))
        && Filter(pair);

    public bool HasStatedError(ResponsePair pair) => Error is not { } error || IsOnly(error, pair.OttlaErrors);

    public override string ToString() => $"{Api?.ToString() ?? "any API"} [{string.Join(", ", Situations)}]";

    private static bool IsOnly(ErrorCode error, HashSet<ErrorCode> errors) =>
        errors.SetEquals(error == ErrorCode.None ? [] : [error]);

    /// <summary>An element that only one side has must not bring or hide an error that nothing states.</summary>
    private bool HasKnownErrors(ResponsePair pair) => Error is not null || pair.HasSameErrors;
}
