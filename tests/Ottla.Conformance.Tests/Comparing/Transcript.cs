namespace Ottla.Conformance.Tests.Comparing;

/// <summary>One cluster's responses to the script, each as its values by field path.</summary>
internal sealed class Transcript
{
    private readonly OrderedDictionary<Exchange, IReadOnlyDictionary<string, string>> _responses = [];

    public IReadOnlyCollection<Exchange> Exchanges => _responses.Keys;

    /// <summary>The scenarios that could not run to their end, with the reason.</summary>
    public List<string> Failures { get; } = [];

    public void Add(Exchange exchange, IReadOnlyDictionary<string, string> fields)
    {
        if (!_responses.TryAdd(exchange, fields))
            throw new InvalidOperationException($"The script has {exchange} twice. Give each situation its own name.");
    }

    /// <summary>Compares the responses to the requests that both clusters have received.</summary>
    /// <remarks>An element that only one response has is one difference, not one for each of its fields.</remarks>
    public static IEnumerable<Difference> Compare(Transcript kafka, Transcript ottla)
    {
        foreach (var (exchange, expected) in kafka._responses)
        {
            if (!ottla._responses.TryGetValue(exchange, out var actual))
                continue;

            var (kafkaErrors, ottlaErrors) = (ResponseFields.ErrorsIn(expected), ResponseFields.ErrorsIn(actual));
            foreach (var field in expected.Keys.Union(actual.Keys))
            {
                var kafkaValue = expected.GetValueOrDefault(field);
                var ottlaValue = actual.GetValueOrDefault(field);
                var parent = ResponseFields.ParentOf(field);
                var bothHaveParent = expected.GetValueOrDefault(parent) == actual.GetValueOrDefault(parent);
                if (kafkaValue != ottlaValue && bothHaveParent)
                    yield return new Difference(exchange, field, kafkaValue, ottlaValue)
                    {
                        KafkaErrors = kafkaErrors,
                        OttlaErrors = ottlaErrors,
                    };
            }
        }
    }

    /// <summary>Returns one line for each difference, with the versions and users that share it.</summary>
    public static IEnumerable<string> Describe(IEnumerable<Difference> differences)
    {
        var groups = differences.GroupBy(
            difference =>
                (
                    difference.Exchange.Api,
                    difference.Exchange.Situation,
                    difference.Field,
                    difference.Kafka,
                    difference.Ottla
                ),
            difference => difference.Exchange
        );
        foreach (var group in groups)
        {
            var (api, situation, field, kafka, ottla) = group.Key;
            var versions = string.Join(',', group.Select(exchange => exchange.Version).Distinct());
            var users = string.Join(',', group.Select(exchange => exchange.Route.User).Distinct());
            var listeners = string.Join(',', group.Select(exchange => exchange.Route.Listener).Distinct());
            yield return $"{api} v{versions}, {situation} ({users} at {listeners}): {field} is {ottla ?? "absent"}, but {kafka ?? "absent"} on Kafka";
        }
    }
}
