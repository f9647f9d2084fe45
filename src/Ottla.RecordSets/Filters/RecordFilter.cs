using Ottla.Client.Consuming;

namespace Ottla.RecordSets.Filters;

/// <summary>Selects the records of a search. <see cref="FilterParser"/> has the grammar.</summary>
/// <remarks>
/// A filter executes no user code, and each condition reads a record once, so time is linear in the record's size.
/// </remarks>
public sealed class RecordFilter(Predicate<ConsumedRecord> matches)
{
    private const int LengthMax = 2_000;

    /// <exception cref="RecordSetException">The filter is invalid; the message has the position.</exception>
    public static RecordFilter Parse(string text)
    {
        if (text.Length > LengthMax)
            throw FilterParser.Error(LengthMax, $"a filter can have at most {LengthMax} characters");
        return new RecordFilter(string.IsNullOrWhiteSpace(text) ? static _ => true : new FilterParser(text).Parse());
    }

    public bool Matches(ConsumedRecord record) => matches(record);
}
