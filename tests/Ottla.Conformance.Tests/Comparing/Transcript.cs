namespace Ottla.Conformance.Tests.Comparing;

/// <summary>One cluster's responses to the script, each as its values by field path.</summary>
internal sealed class Transcript
{
    private readonly OrderedDictionary<Exchange, IReadOnlyDictionary<string, string>> _responses = [];

    public IReadOnlyDictionary<Exchange, IReadOnlyDictionary<string, string>> Responses => _responses;

    /// <summary>The scenarios that could not run to their end, with the reason.</summary>
    public List<string> Failures { get; } = [];

    public void Add(Exchange exchange, IReadOnlyDictionary<string, string> fields)
    {
        if (!_responses.TryAdd(exchange, fields))
            throw new InvalidOperationException($"The script has {exchange} twice. Give each situation its own name.");
    }
}
