using System.Globalization;
using System.Text;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Wire;

/// <summary>A stored record that can be printed.</summary>
public interface IJsonMessage : IMessage
{
    /// <exception cref="UnsupportedVersionException">There is no such version.</exception>
    void WriteJson(JsonText json, short version);
}

/// <summary>
/// Writes JSON in the format of Kafka's tools: no whitespace, bytes as base64, UUIDs as 22 characters, and
/// floating-point numbers with a decimal point.
/// </summary>
/// <remarks>
/// Only for tools. It avoids a JSON library, which would take longer to load than the tool takes to print.
/// </remarks>
public sealed class JsonText
{
    private readonly StringBuilder _text = new();

    private bool _needsComma;

    public override string ToString() => _text.ToString();

    public void BeginObject() => Begin('{');

    public void EndObject() => End('}');

    public void BeginArray() => Begin('[');

    public void EndArray() => End(']');

    public void Name(string name)
    {
        Value(name);
        _text.Append(':');
        _needsComma = false;
    }

    public void Null() => Raw("null");

    public void Value(bool value) => Raw(value ? "true" : "false");

    public void Value(long value) => Raw(value.ToString(CultureInfo.InvariantCulture));

    public void Value(double value)
    {
        var text = value.ToString("R", CultureInfo.InvariantCulture);
        // Java prints 5 as 5.0. Add ".0" unless the text has a decimal point or an exponent, or is NaN.
        Raw(text.AsSpan().ContainsAny(".EN") ? text : text + ".0");
    }

    public void Value(Uuid value) => Value(value.ToString());

    public void Value(ReadOnlyMemory<byte> value) => Value(Convert.ToBase64String(value.Span));

    /// <summary>Records are large: only their size is printed.</summary>
    public void Value(Records value) => Value(value.Length);

    public void Value(string value)
    {
        WriteCommaIfNeeded();
        JacksonStrings.Append(_text, value);
    }

    /// <summary>Text that is JSON already.</summary>
    public void Raw(string text)
    {
        WriteCommaIfNeeded();
        _text.Append(text);
    }

    private void Begin(char bracket)
    {
        WriteCommaIfNeeded();
        _text.Append(bracket);
        _needsComma = false;
    }

    private void End(char bracket)
    {
        _text.Append(bracket);
        _needsComma = true;
    }

    private void WriteCommaIfNeeded()
    {
        if (_needsComma)
            _text.Append(',');
        _needsComma = true;
    }
}
