namespace Ottla.Balancing.Planning;

/// <summary>Gives names consecutive numbers from 0, so that they can index arrays.</summary>
internal sealed class Numbering
{
    private readonly Dictionary<string, int> _numbers = [];

    public int Count => _numbers.Count;

    public int Of(string name)
    {
        if (!_numbers.TryGetValue(name, out var number))
        {
            number = Count;
            _numbers[name] = number;
        }

        return number;
    }
}
