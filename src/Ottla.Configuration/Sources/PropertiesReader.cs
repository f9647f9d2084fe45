using Ottla.Runtime.Text;

namespace Ottla.Configuration.Sources;

/// <summary>One entry of a properties file; <paramref name="Line"/> is where it begins, from 1.</summary>
/// <param name="Name">What stands before the separator.</param>
/// <param name="Value">What stands behind it; empty where nothing does.</param>
/// <param name="Line">Where the entry begins.</param>
/// <param name="Fault">What is wrong with the entry, for people; Java refuses the file then. Null where it is sound.</param>
public sealed record Property(string Name, string Value, int Line, string? Fault = null);

/// <summary>Reads properties files with <see cref="TextDecoder"/> and <see cref="JavaProperties"/>.</summary>
public static class PropertiesReader
{
    /// <summary>The text of a file, in the encoding that its content shows.</summary>
    public static string Decode(byte[] file) => TextDecoder.DecodeVerbatim(file);

    public static IEnumerable<Property> Read(string text) =>
        JavaProperties.Read(text).Select(entry => new Property(entry.Name, entry.Value, entry.Line, entry.Fault));
}
