using System.Globalization;
using Ottla.Security;
using Ottla.Security.Settings;

namespace Ottla.Client.Settings;

/// <summary>Client settings by their Kafka names, such as <c>linger.ms</c>.</summary>
/// <remarks>Unknown names are ignored, as in Kafka. An invalid value is an error.</remarks>
public sealed class ClientSettings(IReadOnlyDictionary<string, string> values)
{
    /// <summary>
    /// Where security settings find files and Java system properties; null for those of this process.
    /// </summary>
    public SecurityEnvironment? SecurityEnvironment { get; init; }

    /// <summary>Whether the setting is present, even with an empty value.</summary>
    public bool Has(string name) => values.ContainsKey(name);

    /// <summary>Returns the value, or the default.</summary>
    public string Text(string name, string byDefault) => values.TryGetValue(name, out var value) ? value : byDefault;

    /// <summary>Returns the value, or null if it is missing or empty.</summary>
    public string? TextOrNull(string name) =>
        values.TryGetValue(name, out var value) && value.Length > 0 ? value : null;

    /// <summary>
    /// Returns an integer of at least <paramref name="least"/>, or <paramref name="byDefault"/> if the setting is
    /// missing.
    /// </summary>
    /// <exception cref="SettingException">The value is not an integer, or is below the minimum.</exception>
    public int Int(string name, int byDefault, int least)
    {
        if (!values.TryGetValue(name, out var text))
            return byDefault;
        var trimmed = text.AsSpan().Trim();
        if (!int.TryParse(trimmed, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value))
        {
            var isOutOfRange = long.TryParse(trimmed, out _);
            throw InvalidValueError(
                name,
                text,
                isOutOfRange ? "Value must be at most 2147483647" : $"Not a number of type {KafkaConfigTypeOf(name)}"
            );
        }
        return value >= least ? value : throw InvalidValueError(name, text, $"Value must be at least {least}");
    }

    /// <summary>
    /// Returns a duration in milliseconds that Kafka reads as a long, clamped between <paramref name="least"/> and
    /// <see cref="int.MaxValue"/> (about 24 days).
    /// </summary>
    /// <exception cref="SettingException">It is not a number.</exception>
    internal int LongAsInt(string name, int byDefault, int least)
    {
        if (!values.TryGetValue(name, out var text))
            return byDefault;
        var trimmed = text.AsSpan().Trim();
        if (!long.TryParse(trimmed, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value))
            throw InvalidValueError(name, text, "Not a number of type LONG");
        return (int)Math.Clamp(value, least, int.MaxValue);
    }

    /// <summary>Returns a Boolean, or the default.</summary>
    /// <exception cref="SettingException">The value is neither true nor false.</exception>
    public bool Bool(string name, bool byDefault)
    {
        if (!values.TryGetValue(name, out var text))
            return byDefault;
        return bool.TryParse(text.AsSpan().Trim(), out var value)
            ? value
            : throw InvalidValueError(name, text, "Expected value to be either true or false");
    }

    /// <summary>Returns one of the choices, or the default.</summary>
    /// <exception cref="SettingException">The value is not one of the choices.</exception>
    public string OneOf(string name, string byDefault, params ReadOnlySpan<string> choices)
    {
        var text = Text(name, byDefault);
        foreach (var choice in choices)
        {
            if (choice == text)
                return text;
        }

        throw InvalidValueError(name, text, $"String must be one of: {string.Join(", ", choices.ToArray())}");
    }

    /// <summary>Like <see cref="OneOf"/>, but ignores case.</summary>
    /// <exception cref="SettingException">The value is not one of the choices.</exception>
    public string OneOfAnyCase(string name, string byDefault, params ReadOnlySpan<string> choices)
    {
        var text = Text(name, byDefault);
        foreach (var choice in choices)
        {
            if (choice.Equals(text, StringComparison.OrdinalIgnoreCase))
                return choice;
        }

        // Nothing has matched, so this throws the error that lists the choices.
        return OneOf(name, byDefault, choices);
    }

    /// <summary>
    /// Loads the key stores and credentials that <c>security.protocol</c>, <c>ssl.*</c> and <c>sasl.*</c> name; null
    /// for PLAINTEXT.
    /// </summary>
    /// <exception cref="SettingException">A setting is invalid, or a file cannot be loaded.</exception>
    public ClientSecurity? ReadSecurity()
    {
        if (!Has("security.protocol"))
            return null;
        try
        {
            var environment = SecurityEnvironment ?? SecurityEnvironment.OfApplication();
            return ClientSecurity.From(new SecurityProperties(values.GetValueOrDefault, environment));
        }
        catch (SecurityConfigException invalid)
        {
            throw new SettingException(invalid.Message);
        }
    }

    /// <summary>Throws if TLS or SASL is configured. It is for code that opens its own plaintext connections.</summary>
    /// <exception cref="SettingException">A security protocol other than PLAINTEXT is set.</exception>
    public void RefuseSecurity()
    {
        var protocol = Text("security.protocol", "PLAINTEXT");
        if (!protocol.Equals("PLAINTEXT", StringComparison.OrdinalIgnoreCase))
            throw InvalidValueError(
                "security.protocol",
                protocol,
                "this application allows only PLAINTEXT; connect to a PLAINTEXT listener"
            );
    }

    private static SettingException InvalidValueError(string name, string value, string reason) =>
        new($"Invalid value {value} for configuration {name}: {reason}");

    /// <summary>The config's type in Apache Kafka, whose error message names it.</summary>
    private static string KafkaConfigTypeOf(string name) =>
        name switch
        {
            "linger.ms"
            or "max.block.ms"
            or "buffer.memory"
            or "retry.backoff.ms"
            or "retry.backoff.max.ms"
            or "reconnect.backoff.ms"
            or "reconnect.backoff.max.ms"
            or "metadata.max.age.ms"
            or "metadata.recovery.rebootstrap.trigger.ms"
            or "socket.connection.setup.timeout.ms" => "LONG",
            _ => "INT",
        };
}
