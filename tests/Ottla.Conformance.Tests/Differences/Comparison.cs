using Ottla.Conformance.Tests.Comparing;

namespace Ottla.Conformance.Tests.Differences;

/// <summary>Compares transcripts, and remembers which parts of the intended differences they have needed.</summary>
internal sealed class Comparison(IReadOnlyList<OttlaResult> intended)
{
    private readonly HashSet<(OttlaResult Result, string Part)> _needed = [];

    /// <summary>Returns one line for each finding, with the versions, users and listeners that share it.</summary>
    public List<string> Compare(Transcript kafka, Transcript ottla)
    {
        var findings =
            from exchange in kafka.Responses.Keys.Union(ottla.Responses.Keys)
            from finding in FindingsOf(exchange, kafka, ottla)
            group exchange by (exchange.Api, exchange.Situation, Text: finding) into alike
            let versions = Join(alike, exchange => exchange.Version)
            let users = Join(alike, exchange => exchange.Route.User)
            let listeners = Join(alike, exchange => exchange.Route.Listener)
            select $"{alike.Key.Api} v{versions}, {alike.Key.Situation} ({users} at {listeners}): {alike.Key.Text}";
        return [.. kafka.Failures, .. ottla.Failures, .. findings];

        static string Join<T>(IEnumerable<Exchange> exchanges, Func<Exchange, T> part) =>
            string.Join(',', exchanges.Select(part).Distinct());
    }

    /// <summary>Returns a line for each situation and statement that has not explained a difference so far.</summary>
    public IEnumerable<string> Unneeded() =>
        from result in intended
        from part in result.Situations.Concat(result.Statements.Select(statement => statement.Text))
        where !_needed.Contains((result, part))
        select $"The intended difference for {result} matches nothing: {part}";

    private List<string> FindingsOf(Exchange exchange, Transcript kafka, Transcript ottla)
    {
        if (!kafka.Responses.TryGetValue(exchange, out var kafkaFields))
            return ["only Ottla has received this request"];
        if (!ottla.Responses.TryGetValue(exchange, out var ottlaFields))
            return ["only Kafka has received this request"];

        var pair = new ResponsePair(exchange, kafkaFields, ottlaFields);
        var results = intended.Where(result => result.Selects(pair)).ToList();
        var findings = new List<string>();
        foreach (var result in results.Where(result => !result.HasStatedError(pair)))
            findings.Add($"the errors are [{string.Join(", ", pair.OttlaErrors)}], but {result.Error} is intended");
        foreach (var difference in pair.Differences().Where(difference => !Explain(difference, results)))
            findings.Add(
                $"{difference.Field} is {difference.Ottla ?? "absent"}, but {difference.Kafka ?? "absent"} on Kafka"
            );
        return findings;
    }

    /// <summary>Marks the first statement that explains the difference as needed, if there is one.</summary>
    private bool Explain(Difference difference, List<OttlaResult> results)
    {
        foreach (var result in results)
        {
            if (result.Statements.FirstOrDefault(statement => statement.Explains(difference)) is not { } statement)
                continue;

            _needed.Add((result, statement.Text));
            _needed.Add((result, difference.Pair.Exchange.Situation));
            return true;
        }

        return false;
    }
}
