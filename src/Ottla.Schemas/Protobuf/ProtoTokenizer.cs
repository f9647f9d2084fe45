using System.Globalization;
using System.Text;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Protobuf;

/// <summary>The tokens of a .proto file, read one at a time. Comments are skipped.</summary>
internal sealed class ProtoTokenizer
{
    private readonly string _text;
    private int _tokenEnd;

    public ProtoTokenizer(string text)
    {
        _text = text;
        Advance();
    }

    /// <summary>A word, a string with its quotes, or a symbol. Empty at the end.</summary>
    public string Current { get; private set; } = "";

    /// <summary>The offset of the current token.</summary>
    public int Position { get; private set; }

    public bool IsAtString => Current is ['"' or '\'', ..];

    public SchemaException Error(int position, string problem) =>
        SchemaException.At("Protobuf", _text.AsSpan(0, position), problem);

    public SchemaException Unexpected(string expected) =>
        Error(
            Position,
            $"expected {expected} but found {(Current.Length == 0 ? "the end of the text" : $"'{SchemaException.Excerpt(Current)}'")}"
        );

    public string ReadToken()
    {
        var token = Current;
        Advance();
        return token;
    }

    /// <summary>Returns the token that is a given number of tokens after the current one, without advancing.</summary>
    public string PeekToken(int distance)
    {
        var saved = (_tokenEnd, Position, Current);
        while (distance-- > 0)
            Advance();
        var token = Current;
        (_tokenEnd, Position, Current) = saved;
        return token;
    }

    public bool TryConsume(string token)
    {
        if (Current != token)
            return false;
        Advance();
        return true;
    }

    public void Expect(string token)
    {
        if (!TryConsume(token))
            throw Unexpected($"'{token}'");
    }

    public string ReadIdentifier() =>
        Current is [var first, ..] && (char.IsAsciiLetter(first) || first == '_')
            ? ReadToken()
            : throw Unexpected("a name");

    /// <summary>Reads a name such as `a.b.C`, or `.a.b.C` if it is fully qualified.</summary>
    public string ReadDottedName()
    {
        var name = new StringBuilder(TryConsume(".") ? "." : "").Append(ReadIdentifier());
        while (TryConsume("."))
            name.Append('.').Append(ReadIdentifier());
        return name.ToString();
    }

    public int ReadInteger()
    {
        var sign = TryConsume("-") ? "-" : "";
        if (ParseInteger(sign + Current) is not { } number || number < int.MinValue || number > int.MaxValue)
            throw Unexpected("a number");
        Advance();
        return (int)number;
    }

    /// <summary>Parses a decimal, hexadecimal or octal integer. Returns null if the word is none of these.</summary>
    public static Int128? ParseInteger(string word)
    {
        var digits = word.TrimStart('-');
        var radix = digits switch
        {
            ['0', 'x' or 'X', _, ..] => 16,
            ['0', ..] => 8,
            _ => 10,
        };
        // 24 digits hold any 64-bit number in octal, and cannot overflow an Int128.
        if (digits.Length is 0 or > 24)
            return null;
        Int128 number = 0;
        foreach (var digit in digits[(radix == 16 ? 2 : 0)..])
        {
            var value = DigitOf(digit);
            if (value >= radix)
                return null;
            number = (number * radix) + value;
        }

        return word[0] == '-' ? -number : number;
    }

    /// <summary>Reads a string literal. Adjacent literals are concatenated.</summary>
    public ProtoValue ReadString()
    {
        if (!IsAtString)
            throw Unexpected("a string");
        var bytes = new List<byte>();
        for (; IsAtString; Advance())
            Unescape(Encoding.UTF8.GetBytes(Current[1..^1]), bytes);
        return ProtoValue.Bytes([.. bytes]);
    }

    /// <summary>Appends a string literal's bytes, resolving escapes such as `\n`, `\101` and `\x41`.</summary>
    private void Unescape(byte[] text, List<byte> bytes)
    {
        for (var at = 0; at < text.Length; )
        {
            var letter = (char)text[at++];
            if (letter != '\\')
            {
                bytes.Add((byte)letter);
                continue;
            }

            if (text[at] is >= (byte)'0' and <= (byte)'7')
            {
                bytes.Add((byte)ReadDigits(radix: 8, countMax: 3));
                continue;
            }

            var escape = (char)text[at++];
            if (escape is 'x' or 'X')
                bytes.Add((byte)ReadDigits(radix: 16, countMax: 2));
            else if (escape is 'u' or 'U')
                bytes.AddRange(Utf8Of(ReadDigits(radix: 16, countMax: escape == 'u' ? 4 : 8)));
            else
                bytes.Add((byte)SimpleEscape(escape));

            int ReadDigits(int radix, int countMax)
            {
                var (start, value) = (at, 0);
                while (at < text.Length && at - start < countMax && DigitOf((char)text[at]) < radix)
                    value = (value * radix) + DigitOf((char)text[at++]);
                return at > start ? value : throw Error(Position, "the string has an invalid escape sequence");
            }
        }
    }

    private static char SimpleEscape(char escape) =>
        escape switch
        {
            'a' => '\a',
            'b' => '\b',
            'f' => '\f',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\v',
            _ => escape,
        };

    private static byte[] Utf8Of(int codePoint) =>
        Encoding.UTF8.GetBytes($"{(Rune.TryCreate(codePoint, out var rune) ? rune : Rune.ReplacementChar)}");

    /// <summary>The value of a hexadecimal digit. Any other character gives a value above every radix.</summary>
    private static int DigitOf(char digit) =>
        char.IsAsciiHexDigit(digit)
            ? int.Parse([digit], NumberStyles.HexNumber, CultureInfo.InvariantCulture)
            : int.MaxValue;

    private void Advance()
    {
        SkipSpaceAndComments();
        Position = _tokenEnd;
        if (_tokenEnd < _text.Length)
        {
            var first = _text[_tokenEnd++];
            var startsNumber = char.IsAsciiDigit(first) || (first == '.' && char.IsAsciiDigit(PeekChar()));
            if (first is '"' or '\'')
                SkipString(first);
            else if (startsNumber)
                SkipNumber();
            else if (IsWordPart(first))
                SkipWord();
            // Anything else is a one-character symbol. A surrogate pair stays in one token.
            else if (char.IsLowSurrogate(PeekChar()))
                _tokenEnd++;
        }

        Current = _text[Position.._tokenEnd];
    }

    private void SkipWord()
    {
        while (IsWordPart(PeekChar()))
            _tokenEnd++;
    }

    private void SkipNumber()
    {
        while (IsWordPart(PeekChar()) || PeekChar() == '.' || IsAtExponentSign())
            _tokenEnd++;

        bool IsAtExponentSign() => (PeekChar() is '+' or '-') && (_text[_tokenEnd - 1] is 'e' or 'E');
    }

    private void SkipString(char quote)
    {
        while (PeekChar() != quote)
        {
            if (_tokenEnd >= _text.Length || PeekChar() == '\n')
                throw Error(Position, "the string is not closed");

            // A backslash is skipped together with the next character, which may be a quote.
            _tokenEnd += PeekChar() == '\\' ? 2 : 1;
        }

        _tokenEnd++;
    }

    private void SkipSpaceAndComments()
    {
        while (true)
        {
            while (char.IsWhiteSpace(PeekChar()))
                _tokenEnd++;
            var rest = _text.AsSpan(_tokenEnd);
            if (rest.StartsWith("//"))
            {
                var lineEnd = rest.IndexOf('\n');
                _tokenEnd += lineEnd >= 0 ? lineEnd : rest.Length;
            }
            else if (rest.StartsWith("/*"))
            {
                var close = rest[2..].IndexOf("*/");
                if (close < 0)
                    throw Error(_tokenEnd, "the comment is not closed");
                _tokenEnd += "/*".Length + close + "*/".Length;
            }
            else
            {
                return;
            }
        }
    }

    private char PeekChar() => _tokenEnd < _text.Length ? _text[_tokenEnd] : '\0';

    private static bool IsWordPart(char letter) => char.IsAsciiLetterOrDigit(letter) || letter == '_';
}
