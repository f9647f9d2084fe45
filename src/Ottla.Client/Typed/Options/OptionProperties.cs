using System.Globalization;
using System.Runtime.CompilerServices;
using Ottla.Client.Settings;

namespace Ottla.Client;

/// <summary>
/// Typed options as Kafka properties, so that they and the application's own properties pass through the same parser.
/// </summary>
internal sealed class OptionProperties
{
    /// <summary>
    /// Durations must be shorter than this. .NET's configuration binder reads the bare number 5 as five days. No option
    /// needs a day, so the limit catches that mistake.
    /// </summary>
    private static readonly TimeSpan DurationLimit = TimeSpan.FromDays(1);

    private readonly Dictionary<string, string> _values = [];

    /// <summary>Null leaves the property unset.</summary>
    public string? this[string name]
    {
        get => _values.GetValueOrDefault(name);
        set
        {
            if (value is not null)
                _values[name] = value;
        }
    }

    public static string ValidatedMilliseconds(
        TimeSpan value,
        int least,
        [CallerArgumentExpression(nameof(value))] string name = ""
    )
    {
        OptionChecks.Require(
            value.TotalMilliseconds >= least && value < DurationLimit,
            name,
            value,
            $"it must be at least {least} ms and less than a day; in configuration, write a duration as hh:mm:ss.fff"
        );
        return Math.Ceiling(value.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
    }

    public static string ValidatedNumber(
        int value,
        int least,
        [CallerArgumentExpression(nameof(value))] string name = ""
    )
    {
        OptionChecks.AtLeast(value, least, name);
        return value.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>The entry of <paramref name="choices"/> whose index is the enum's value.</summary>
    public static string NameOfEnumValue<T>(
        T value,
        string[] choices,
        [CallerArgumentExpression(nameof(value))] string name = ""
    )
        where T : struct, Enum
    {
        OptionChecks.Defined(value, name);
        return choices[Unsafe.BitCast<T, int>(value)];
    }

    /// <summary>Writes the overrides into this instance, and returns a parser over the result.</summary>
    public ClientSettings ApplyOverrides(IDictionary<string, string> overrides)
    {
        foreach (var (name, value) in overrides)
            this[name] = value;
        return new ClientSettings(_values);
    }
}
