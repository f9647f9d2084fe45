using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Ottla.Security.Principals;

/// <summary>
/// Writes a certificate subject in RFC 2253 form, exactly as Java does, because ACLs contain that text.
/// </summary>
public static class DistinguishedName
{
    /// <exception cref="AsnContentException">The name is malformed.</exception>
    public static string Format(X500DistinguishedName name)
    {
        var parts = new List<string>();
        var sequence = new AsnReader(name.RawData, AsnEncodingRules.BER).ReadSequence();
        while (sequence.HasData)
        {
            var attributes = new List<string>();
            var set = sequence.ReadSetOf();
            while (set.HasData)
                attributes.Add(FormatAttribute(set.ReadSequence()));
            parts.Add(string.Join('+', attributes));
        }

        // RFC 2253 lists the parts in the reverse of their encoded order, as in CN=alice,O=Example,C=US.
        parts.Reverse();
        return string.Join(',', parts);
    }

    /// <summary>
    /// Formats one attribute, such as `CN=alice`. If its type has no keyword or its value is not a string, the encoded
    /// value is written as `#` and hexadecimal digits.
    /// </summary>
    private static string FormatAttribute(AsnReader attribute)
    {
        var oid = attribute.ReadObjectIdentifier();
        var keyword = KeywordOf(oid);
        return keyword is not null && TextOf(attribute) is { } text
            ? $"{keyword}={Escape(text)}"
            : $"{keyword ?? oid}=#{Convert.ToHexStringLower(attribute.PeekEncodedValue().Span)}";
    }

    private static string? KeywordOf(string oid) =>
        oid switch
        {
            "2.5.4.3" => "CN",
            "2.5.4.6" => "C",
            "2.5.4.7" => "L",
            "2.5.4.8" => "ST",
            "2.5.4.9" => "STREET",
            "2.5.4.10" => "O",
            "2.5.4.11" => "OU",
            "0.9.2342.19200300.100.1.1" => "UID",
            "0.9.2342.19200300.100.1.25" => "DC",
            _ => null,
        };

    private static string? TextOf(AsnReader value)
    {
        var tag = value.PeekTag();
        if (tag.TagClass != TagClass.Universal || tag.IsConstructed)
            return null;

        return (UniversalTagNumber)tag.TagValue switch
        {
            UniversalTagNumber.UTF8String
            or UniversalTagNumber.PrintableString
            or UniversalTagNumber.IA5String
            or UniversalTagNumber.GeneralString => Encoding.UTF8.GetString(value.PeekContentBytes().Span),
            UniversalTagNumber.T61String => Encoding.Latin1.GetString(value.PeekContentBytes().Span),
            UniversalTagNumber.BMPString => Encoding.BigEndianUnicode.GetString(value.PeekContentBytes().Span),
            _ => null,
        };
    }

    private static string Escape(string value)
    {
        var firstNonSpace = value.AsSpan().IndexOfAnyExcept(" \r");
        var lastNonSpace = value.AsSpan().LastIndexOfAnyExcept(" \r");
        var escaped = new StringBuilder(value.Length);
        for (var at = 0; at < value.Length; at++)
        {
            var isLeadingOrTrailingSpace = at < firstNonSpace || at > lastNonSpace;
            var needsEscape =
                isLeadingOrTrailingSpace || value[at] is ',' or '=' or '+' or '<' or '>' or '#' or ';' or '"' or '\\';
            if (value[at] == '\0')
                escaped.Append("\\00");
            else if (needsEscape)
                escaped.Append('\\').Append(value[at]);
            else
                escaped.Append(value[at]);
        }

        return escaped.ToString();
    }
}
