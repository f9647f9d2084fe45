using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.RecordSets;

internal enum TransactionOutcome
{
    /// <summary>The record is committed, or belongs to no transaction.</summary>
    Committed,
    Aborted,
    Open,

    /// <summary>The record is committed, but follows the first record of an open transaction.</summary>
    HeldBack,
}

/// <summary>
/// The outcomes of the transactions after a partition's last stable offset. A broker reports aborts only below that
/// offset, so they are derived from the markers: a record's transaction ends with its producer's next marker.
/// </summary>
internal sealed class TransactionOutcomes
{
    /// <summary>Of consecutive markers with the same outcome, only the last is kept.</summary>
    private readonly Dictionary<(string Topic, int Partition, ProducerId Producer), List<Marker>> _markers = [];

    /// <summary>Takes the records of each partition in order, and keeps the markers among them.</summary>
    public void Add(ConsumedRecord record)
    {
        if (record.Transaction is not (TransactionMark.CommitMarker or TransactionMark.AbortMarker))
            return;
        if (record.TransactionalProducer is not { } producer)
            return;
        var key = (record.Topic, record.Partition, producer);
        if (!_markers.TryGetValue(key, out var markers))
            _markers[key] = markers = [];
        var marker = new Marker(record.Offset, IsAbort: record.Transaction == TransactionMark.AbortMarker);
        if (markers.Count > 0 && markers[^1].IsAbort == marker.IsAbort)
            markers[^1] = marker;
        else
            markers.Add(marker);
    }

    public TransactionOutcome Of(ConsumedRecord record)
    {
        if (record.TransactionalProducer is not { } producer)
            return TransactionOutcome.HeldBack;
        var markers = _markers.GetValueOrDefault((record.Topic, record.Partition, producer));
        if (markers?.Find(marker => marker.Offset > record.Offset) is not { } next)
            return TransactionOutcome.Open;
        return next.IsAbort ? TransactionOutcome.Aborted : TransactionOutcome.HeldBack;
    }

    private sealed record Marker(Offset Offset, bool IsAbort);
}
