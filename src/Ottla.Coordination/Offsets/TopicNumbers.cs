using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Offsets;

/// <summary>
/// Numbers the topic names of a shard's committed offsets, so that an offset needs no reference to its name.
/// </summary>
/// <remarks>Each offset holds its topic's number. A number that nobody holds is used again for another name.</remarks>
internal sealed class TopicNumbers
{
    private readonly Dictionary<string, int> _numbersByName = [];
    private readonly List<(string Name, int Holders)> _topics = [];
    private readonly Stack<int> _freeNumbers = [];

    public string NameOf(int number) => _topics[number].Name;

    public bool TryFind(string name, out int number) => _numbersByName.TryGetValue(name, out number);

    public int Hold(string name)
    {
        if (!TryFind(name, out var number))
        {
            number = TakeFreeNumber();
            _numbersByName[name] = number;
        }

        _topics[number] = (name, _topics[number].Holders + 1);
        return number;
    }

    public void Release(int number)
    {
        var (name, holders) = _topics[number];
        Invariant.That(holders > 0);
        if (holders > 1)
        {
            _topics[number] = (name, holders - 1);
            return;
        }

        _topics[number] = ("", 0);
        _numbersByName.Remove(name);
        _freeNumbers.Push(number);
    }

    private int TakeFreeNumber()
    {
        if (_freeNumbers.TryPop(out var number))
            return number;

        _topics.Add(("", 0));
        return _topics.Count - 1;
    }
}
