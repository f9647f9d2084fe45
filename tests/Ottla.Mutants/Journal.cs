using System.Text.Json;

namespace Ottla.Mutants;

/// <summary>Keeps one result per test in a file, so that a later run needs to run only the new tests.</summary>
internal sealed class Journal<T>(string path)
{
    private readonly Dictionary<string, T> _results = File.Exists(path)
        ? File.ReadLines(path).Select(line => JsonSerializer.Deserialize<KeyValuePair<string, T>>(line)).ToDictionary()
        : [];

    public T GetOrAdd(string test, Func<T> run)
    {
        if (_results.TryGetValue(test, out var result))
            return result;
        _results[test] = result = run();
        File.AppendAllLines(path, [JsonSerializer.Serialize(KeyValuePair.Create(test, result))]);
        return result;
    }

    public IEnumerable<T> ResultsOf(IEnumerable<string> tests) =>
        tests.Where(_results.ContainsKey).Select(test => _results[test]);
}
