using Ottla.Client.Consuming;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Filters;

namespace Ottla.RecordSets.Reading;

/// <summary>Decides whether a record belongs to a set. It decodes the record only for a filter.</summary>
/// <param name="filter">Null accepts every record within the bounds.</param>
/// <param name="onMissingSchema">
/// Receives a message for each record that the filter sees undecoded, because the result may then be wrong. It may
/// throw.
/// </param>
public sealed class RecordMatcher(
    RecordBounds bounds,
    RecordFilter? filter,
    RecordDecoder decoder,
    Action<string> onMissingSchema
)
{
    public ValueTask<bool> Matches(ConsumedRecord record, CancellationToken cancellation)
    {
        if (!bounds.Contains(record))
            return new(false);
        if (filter is null)
            return new(true);
        return decoder.AppliesTo(record) ? MatchesDecoded(record, filter, cancellation) : new(filter.Matches(record));
    }

    private async ValueTask<bool> MatchesDecoded(
        ConsumedRecord record,
        RecordFilter condition,
        CancellationToken cancellation
    )
    {
        var decoded = await decoder.Decode(record, cancellation).ConfigureAwait(false);
        if (decoded.FieldWithoutSchema is { } field)
            onMissingSchema(decoder.DescribeMissingSchema(record, field));
        return condition.Matches(decoded.ForDisplay);
    }
}
