namespace Ottla.Histories.Judges;

/// <summary>What clients were told.</summary>
internal sealed class History
{
    private readonly Dictionary<(string Topic, int Partition), List<(long Offset, string Value)>> _acknowledged = [];
    private readonly Dictionary<(string Topic, int Partition), long> _ends = [];

    /// <summary>Topics whose creation was answered with success.</summary>
    public List<string> Topics { get; } = [];

    public long Acknowledged { get; private set; }

    /// <summary>Records of which the client does not know whether they are written.</summary>
    public long Unknown { get; set; }

    public void Ack(string topic, int partition, long offset, string value)
    {
        Show(topic, partition, offset, value);
        Acknowledged++;
    }

    /// <summary>A client has seen that a record is committed, so it has to stay.</summary>
    public void Show(string topic, int partition, long offset, string value)
    {
        if (!_acknowledged.TryGetValue((topic, partition), out var list)) _acknowledged[(topic, partition)] = list = [];
        list.Add((offset, value));
        _ends[(topic, partition)] = Math.Max(End(topic, partition), offset + 1);
    }

    /// <summary>Behind all that anybody was told of so far: a record that is sent now can't come to lie before it.</summary>
    public long End(string topic, int partition) => _ends.GetValueOrDefault((topic, partition));

    public IReadOnlyList<(long Offset, string Value)> Of(string topic, int partition) => _acknowledged.GetValueOrDefault((topic, partition)) ?? [];
}
