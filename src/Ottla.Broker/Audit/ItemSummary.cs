using System.Text;

namespace Ottla.Broker.Audit;

/// <summary>Lists the first items of an event in one log line, and counts the rest. Not thread-safe.</summary>
/// <param name="itemsMax">The number of items to list, if the line has room for them.</param>
internal sealed class ItemSummary(int itemsMax)
{
    /// <summary>With one more item and the rest of its line, this stays below the log's limit.</summary>
    private const int CharsMax = 2_000;

    private readonly StringBuilder _text = new();
    private int _listed;

    public int Count { get; private set; }

    /// <param name="describe">It is called only for an item that is listed.</param>
    public void Add(Func<string> describe)
    {
        Count++;
        if (_listed == itemsMax || _text.Length >= CharsMax)
            return;

        _text.Append(_listed == 0 ? "" : ", ").Append(describe());
        _listed++;
    }

    public override string ToString() => Count == _listed ? $"{_text}" : $"{_text} and {Count - _listed} more";
}
