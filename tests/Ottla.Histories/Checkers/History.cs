namespace Ottla.Histories.Checkers;

/// <summary>The results that the cluster has confirmed to clients.</summary>
internal sealed class History
{
    private readonly Dictionary<(string Topic, int Partition), List<(long Offset, string Value)>> _acknowledged = [];
    private readonly Dictionary<(string Topic, int Partition), long> _ends = [];
    private readonly List<(string Topic, int Partition, string Value)> _withoutOffset = [];

    /// <summary>The topics that were created successfully.</summary>
    public List<string> Topics { get; } = [];

    public long Acknowledged { get; private set; }

    /// <summary>The number of records whose outcome the producer does not know.</summary>
    public long Unknown { get; set; }

    public void Ack(string topic, int partition, long offset, string value)
    {
        AddObserved(topic, partition, offset, value);
        Acknowledged++;
    }

    /// <summary>Records a success that names no offset. The record must be somewhere in the partition.</summary>
    public void AckWithoutOffset(string topic, int partition, string value)
    {
        _withoutOffset.Add((topic, partition, value));
        Acknowledged++;
    }

    public IEnumerable<string> WithoutOffset(string topic, int partition) =>
        _withoutOffset
            .Where(record => record.Topic == topic && record.Partition == partition)
            .Select(record => record.Value);

    /// <summary>Records that a client has seen a committed record, which must never be lost.</summary>
    public void AddObserved(string topic, int partition, long offset, string value)
    {
        if (!_acknowledged.TryGetValue((topic, partition), out var list))
            _acknowledged[(topic, partition)] = list = [];
        list.Add((offset, value));
        _ends[(topic, partition)] = Math.Max(End(topic, partition), offset + 1);
    }

    /// <summary>
    /// The end of all records that any client has seen. A record that is sent now cannot get a lower offset.
    /// </summary>
    public long End(string topic, int partition) => _ends.GetValueOrDefault((topic, partition));

    public IReadOnlyList<(long Offset, string Value)> Of(string topic, int partition) =>
        _acknowledged.GetValueOrDefault((topic, partition)) ?? [];
}
