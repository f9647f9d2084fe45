using System.Globalization;
using Ottla.Runtime.Platform;

namespace Ottla.Security.Settings;

/// <summary>The `ssl.*` and `sasl.*` properties of a client, a listener, or one SASL mechanism of a listener.</summary>
/// <remarks>
/// A property with a prefix overrides the one without. Errors name the property as the user wrote it.
/// </remarks>
/// <param name="lookup">Returns the value of a full property name, or null.</param>
/// <param name="environment">Files, time and system properties.</param>
/// <param name="prefixes">The most specific first, such as `listener.name.external.`.</param>
public sealed class SecurityProperties(
    Func<string, string?> lookup,
    SecurityEnvironment environment,
    params string[] prefixes
)
{
    /// <summary>
    /// The size limit for a file that a property names. For comparison, a trust store with every public authority has
    /// about 200 KiB.
    /// </summary>
    public const int FileBytesMax = 16 << 20;

    public SecurityEnvironment Environment => environment;

    /// <summary>The trimmed value, which may be empty; null if the property is not set.</summary>
    public string? this[string name] => lookup(NameOf(name))?.Trim();

    /// <summary>The properties of one mechanism of this listener.</summary>
    public SecurityProperties OfMechanism(string mechanism) =>
        prefixes.Length == 0
            ? this
            : new(lookup, environment, [$"{prefixes[0]}{mechanism.ToLowerInvariant()}.", .. prefixes]);

    /// <summary>The full name under which the property is set; the plain name if it is not set.</summary>
    public string NameOf(string name)
    {
        foreach (var prefix in prefixes)
        {
            if (lookup(prefix + name) is not null)
                return prefix + name;
        }

        return name;
    }

    /// <summary>The name with the most specific prefix.</summary>
    public string PrefixedName(string name) => prefixes.FirstOrDefault() + name;

    /// <summary>The value under <see cref="PrefixedName"/> only; null if that is not set or empty.</summary>
    public string? PrefixedText(string name) =>
        lookup(PrefixedName(name))?.Trim() is { Length: > 0 } text ? text : null;

    /// <summary>Null if the property is not set or empty.</summary>
    public string? Text(string name) => this[name] is { Length: > 0 } text ? text : null;

    /// <summary>
    /// Splits a comma-separated value. The default applies only if the property is not set, not if it is empty.
    /// </summary>
    public string[] List(string name, string byDefault = "") =>
        (this[name] ?? byDefault).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <exception cref="SecurityConfigException">The value is not a number from 0 up.</exception>
    public long Number(string name, long byDefault)
    {
        if (Text(name) is not { } text)
            return byDefault;
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            return number;
        throw Invalid(name, $"{text} is not a number from 0 up");
    }

    /// <summary>A value in milliseconds, limited to what a timer accepts.</summary>
    public TimeSpan Duration(string name, long defaultMs) =>
        TimeSpan.FromMilliseconds(Math.Clamp(Number(name, defaultMs), 1, int.MaxValue));

    /// <exception cref="SecurityConfigException">The value is neither true nor false.</exception>
    public bool Bool(string name)
    {
        if (Text(name) is not { } text)
            return false;
        return bool.TryParse(text, out var value) ? value : throw Invalid(name, $"{text} is neither true nor false");
    }

    /// <summary>Reads the file that a property names.</summary>
    /// <exception cref="SecurityConfigException">The file cannot be read.</exception>
    public byte[] ReadFile(string name)
    {
        try
        {
            return environment.Files.ReadAll(this[name]!, FileBytesMax);
        }
        catch (Exception failure) when (failure is IOException or ArgumentException)
        {
            // A key that was pasted in place of its path must not reach a log.
            throw this[name]!.Contains("-----BEGIN", StringComparison.Ordinal)
                ? Invalid(name, "the value is PEM text, but the path of a file is expected")
                : Invalid(name, $"cannot read {this[name]}: {failure.Message}", failure);
        }
    }

    /// <summary>
    /// Checks that a property names no Java class, or one whose behavior is built in. Returns the class's simple name,
    /// or null if the property is not set.
    /// </summary>
    /// <param name="name">The property.</param>
    /// <param name="builtIn">Simple names of those classes of Apache Kafka whose behaviour is built in.</param>
    /// <exception cref="SecurityConfigException">It names another class.</exception>
    public string? BuiltInClass(string name, params string[] builtIn)
    {
        if (Text(name) is not { } type)
            return null;
        var simple = type[(type.LastIndexOf('.') + 1)..];
        if (type.StartsWith("org.apache.kafka.", StringComparison.Ordinal) && builtIn.Contains(simple))
            return simple;

        var alternative = builtIn.Length == 0 ? "" : $", or use Apache Kafka's {string.Join(" or ", builtIn)}";
        var reason = $"Ottla cannot run the Java class {type}. Remove the setting{alternative}";
        environment.Errors.Report(Invalid(name, reason));
        return null;
    }

    /// <summary>
    /// Checks that OpenSSL is available. Without it, .NET on Linux aborts the process at the first use of cryptography.
    /// </summary>
    /// <exception cref="SecurityConfigException">The library is missing.</exception>
    public void RequireCryptography(string name)
    {
        if (OpenSsl.IsMissing)
            throw Invalid(name, OpenSsl.Advice);
    }

    public SecurityConfigException Invalid(string name, string reason, Exception? cause = null) =>
        new(NameOf(name), reason, cause);
}
