namespace Ottla.Cli.Options;

/// <summary>Classes of Apache Kafka by name, and what stands for them here. No class is loaded: any other name is refused with the list of these.</summary>
/// <param name="what">What they are: `formatter`.</param>
/// <param name="packages">May stand before the name, with the dot.</param>
internal sealed class KafkaClasses<T>(string what, string[] packages, Dictionary<string, T> known)
{
    /// <exception cref="ToolException">There is no such class.</exception>
    public T Named(string name)
    {
        var package = Array.Find(packages, package => name.StartsWith(package, StringComparison.Ordinal)) ?? "";
        if (known.TryGetValue(name[package.Length..], out var found)) return found;
        throw new ToolException($"{name} is not a supported {what}: Ottla loads no Java classes. Available: {string.Join(", ", known.Keys)}. "
            + "Nothing was changed.");
    }
}
