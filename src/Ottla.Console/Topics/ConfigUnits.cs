using System.Globalization;
using Ottla.Console.Http;

namespace Ottla.Console.Topics;

/// <summary>Converts between a config's plain number and text such as "7 days" or "1 GiB".</summary>
/// <remarks>DescribeConfigs reports no unit, so the config's name decides.</remarks>
internal static class ConfigUnits
{
    private const string Unlimited = "unlimited";

    private static readonly Unit _millisecond = new(1, "ms", "ms", "millisecond", "milliseconds");
    private static readonly Unit _second = new(1_000, "second", "seconds", "s", "sec", "secs");

    /// <summary>"m" is not accepted, because a retention of "6m" could mean months.</summary>
    private static readonly Unit _minute = new(60_000, "minute", "minutes", "min", "mins");
    private static readonly Unit _hour = new(3_600_000, "hour", "hours", "h");
    private static readonly Unit _byte = new(1, "byte", "bytes", "B");

    private static readonly Quantity _duration = new(
        "7 days",
        Shown: [new(86_400_000, "day", "days", "d"), _hour, _minute, _second, _millisecond],
        OnlyTyped: [new(604_800_000, "week", "weeks", "w")]
    );

    private static readonly Quantity _size = new(
        "1 GiB",
        Shown: [new(1L << 40, "TiB"), new(1 << 30, "GiB"), new(1 << 20, "MiB"), new(1 << 10, "KiB"), _byte],
        OnlyTyped: [new(1_000_000_000_000, "TB"), new(1_000_000_000, "GB"), new(1_000_000, "MB"), new(1_000, "kB")]
    );

    /// <summary>Returns a valid value with a unit, or null if the config is neither a duration nor a size.</summary>
    public static string? ExampleFor(string name) => UnitOf(name) is { } unit ? QuantityOf(unit).Example : null;

    /// <summary>Returns the value in the largest unit that fits, or null if it has no unit.</summary>
    public static string? ToReadable(string name, string? value)
    {
        if (UnitOf(name) is not { } stored || !long.TryParse(value, CultureInfo.InvariantCulture, out var number))
            return null;
        if (number == long.MaxValue || (number == -1 && IsRetention(name)))
            return Unlimited;
        if (number <= 0)
            return null;

        var total = (decimal)number * stored.Factor;
        var unit = QuantityOf(stored).Shown.First(candidate => total >= candidate.Factor);
        var amount = Math.Round(total / unit.Factor, 1);
        var prefix = amount * unit.Factor == total ? "" : "about ";
        return string.Create(CultureInfo.InvariantCulture, $"{prefix}{amount:0.#} {unit.NameFor(amount)}");
    }

    /// <summary>Converts a value with a unit to the config's own unit. Other values are left to the broker.</summary>
    /// <exception cref="RefusedException">
    /// The unit is unknown, the number is ambiguous, or the result is not a 64-bit integer.
    /// </exception>
    public static string? ToPlain(string name, string? value)
    {
        if (value is null || UnitOf(name) is not { } stored)
            return value;

        var text = value.Trim();
        if (text.Equals(Unlimited, StringComparison.OrdinalIgnoreCase))
            return IsRetention(name) ? "-1" : long.MaxValue.ToString(CultureInfo.InvariantCulture);
        if (text.Length == 0 || !char.IsLetter(text[^1]))
            return value;

        var digits = string.Concat(text.TakeWhile(character => char.IsAsciiDigit(character) || character == '.'));
        var quantity = QuantityOf(stored);
        var unitName = text[digits.Length..].Trim();
        var unit = quantity.Find(unitName);
        if (unit is null || !decimal.TryParse(digits, CultureInfo.InvariantCulture, out var amount))
        {
            var units = string.Join(", ", quantity.Shown.Select(shown => shown.Plural));
            throw new RefusedException(
                $"{name} must be a number, optionally with one unit ({units}), such as {quantity.Example}."
            );
        }

        if (MayHaveThousandsPoint(digits))
            throw new RefusedException(
                $"{text} is ambiguous for {name}, because a point before three digits can separate thousands. "
                    + $"Write {digits.Replace(".", "")} {unitName} for a whole number, or {digits}0 {unitName} for a fraction."
            );
        if (amount > long.MaxValue / unit.Factor)
            throw new RefusedException($"{text} is too large for {name}.");
        var number = amount * unit.Factor / stored.Factor;
        if (stored == _byte)
            number = Math.Ceiling(number);
        if (!decimal.IsInteger(number))
            throw new RefusedException($"{name} must be a whole number of {stored.Plural}, and {text} is not.");
        return ((long)number).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Many countries write 3650 as 3.650, and a retention of a thousandth would delete records.</summary>
    private static bool MayHaveThousandsPoint(string number) => number.Split('.') is [not "0", { Length: 3 }];

    /// <summary>In other configs, -1 selects a default.</summary>
    private static bool IsRetention(string name) =>
        name.StartsWith("retention.", StringComparison.Ordinal)
        || name.StartsWith("log.retention.", StringComparison.Ordinal);

    private static Quantity QuantityOf(Unit stored) => stored == _byte ? _size : _duration;

    private static Unit? UnitOf(string name) =>
        name.Split('.') switch
        {
            [.., "ms"] => _millisecond,
            [.., "seconds" or "secs"] => _second,
            [.., "minutes"] => _minute,
            [.., "hours"] => _hour,
            [.., "buffer" or "receive", "size"] => _byte,
            var words when words.Contains("bytes") => _byte,
            _ => null,
        };

    /// <param name="Factor">Milliseconds or bytes.</param>
    /// <param name="Names">The singular, the plural, and any other accepted spellings.</param>
    private sealed record Unit(long Factor, params string[] Names)
    {
        public string Plural => Names.Length > 1 ? Names[1] : Names[0];

        public string NameFor(decimal amount) => amount == 1 ? Names[0] : Plural;
    }

    /// <param name="Shown">The units for display, largest first.</param>
    private sealed record Quantity(string Example, Unit[] Shown, Unit[] OnlyTyped)
    {
        public Unit? Find(string name) =>
            Shown.Concat(OnlyTyped).FirstOrDefault(unit => unit.Names.Contains(name, StringComparer.OrdinalIgnoreCase));
    }
}
