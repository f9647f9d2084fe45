using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Ottla.Configuration.Patterns;

/// <summary>Translates a java.util.regex pattern to a .NET pattern that is equivalent for ASCII input.</summary>
/// <remarks>
/// The dialects differ in quoting, possessive quantifiers, nested and intersected character classes, class names,
/// escapes and flags. Invalid patterns, including .NET-only syntax, throw <see cref="ArgumentException"/>.
/// </remarks>
internal sealed class JavaPatternTranslator(string text)
{
    /// <summary>The maximum nesting depth of character classes, which are parsed recursively.</summary>
    private const int DepthMax = 100;

    private const int CodePointMax = 0x10FFFF;

    private static readonly Dictionary<char, string> _predefinedClasses = new()
    {
        ['d'] = "0-9",
        ['w'] = "a-zA-Z_0-9",
        ['s'] = @"\t\n\x0B\f\r ",
        ['h'] = @"\t \u00A0",
        ['v'] = @"\n\x0B\f\r\u0085\u2028\u2029",
    };

    private static readonly Dictionary<string, string> _membersByPropertyName = new(StringComparer.Ordinal)
    {
        ["Lower"] = "a-z",
        ["Upper"] = "A-Z",
        ["ASCII"] = @"\x00-\x7F",
        ["Alpha"] = "a-zA-Z",
        ["Digit"] = "0-9",
        ["Alnum"] = "a-zA-Z0-9",
        ["Punct"] = @"!-/:-@\[-`{-~",
        ["Graph"] = "!-~",
        ["Print"] = " -~",
        ["Blank"] = @" \t",
        ["Cntrl"] = @"\x00-\x1F\x7F",
        ["XDigit"] = "0-9a-fA-F",
        ["Space"] = @"\t\n\x0B\f\r ",
        ["javaLowerCase"] = "a-z",
        ["javaUpperCase"] = "A-Z",
        ["javaDigit"] = "0-9",
        ["javaLetter"] = "a-zA-Z",
        ["javaLetterOrDigit"] = "a-zA-Z0-9",
        ["javaWhitespace"] = @"\t\n\x0B\f\r\x1C-\x1F ",
        ["IsAlphabetic"] = "a-zA-Z",
        ["IsLetter"] = "a-zA-Z",
        ["IsDigit"] = "0-9",
        ["IsLowercase"] = "a-z",
        ["IsUppercase"] = "A-Z",
        ["IsPunctuation"] = @"!-#%-*,-/:;?@\[-\]_{}",
        ["IsWhite_Space"] = @"\t\n\x0B\f\r ",
        ["IsLatin"] = "a-zA-Z",
    };

    private readonly StringBuilder _output = new();

    /// <summary>The output position of each open group, innermost on top.</summary>
    private readonly Stack<int> _groupStarts = new();

    /// <summary>
    /// The nesting depths of the open named groups. Each is wrapped in an extra group that must be closed with it.
    /// </summary>
    private readonly HashSet<int> _namedGroupDepths = [];
    private int _position;

    /// <summary>
    /// The output position of the last atom: the character, class or group that a following quantifier would repeat. It
    /// is -1 if there is none, as after `(` or `|`.
    /// </summary>
    private int _atomStart = -1;

    public string Translate()
    {
        while (_position < text.Length)
        {
            var c = text[_position];
            switch (c)
            {
                case '\\':
                    TranslateEscape();
                    break;
                case '[':
                    AppendAtom(ReadCharacterClass(depth: 0));
                    break;
                case '(':
                    OpenGroup();
                    break;
                case ')':
                    CloseGroup();
                    break;
                case '*' or '+' or '?':
                    AppendQuantifier(c.ToString());
                    break;
                case '{':
                    AppendQuantifier(PeekRepetition());
                    break;
                case '|' or '^' or '$':
                    AppendOperator(c.ToString(), isAtom: c != '|');
                    break;
                default:
                    AppendAtom(ReadLiteral());
                    break;
            }
        }
        if (_groupStarts.Count > 0)
            throw new ArgumentException("Unclosed group");
        return _output.ToString();
    }

    /// <summary>Reads one character unchanged. A surrogate pair is grouped into one atom.</summary>
    private string ReadLiteral()
    {
        var length = char.IsSurrogatePair(text, _position) ? 2 : 1;
        _position += length;
        var taken = text[(_position - length).._position];
        return length == 2 ? $"(?:{taken})" : taken;
    }

    private bool IsAt(char expected) => _position < text.Length && expected == text[_position];

    private void AppendAtom(string translated)
    {
        _atomStart = _output.Length;
        _output.Append(translated);
    }

    private void AppendOperator(string translated, bool isAtom)
    {
        _position++;
        AppendAtom(translated);
        if (!isAtom)
            _atomStart = -1;
    }

    private void AppendQuantifier(string quantifier)
    {
        if (_atomStart < 0)
            throw new ArgumentException($"Dangling meta character '{quantifier[0]}'");
        _position += quantifier.Length;
        var isLazy = IsAt('?');
        var isPossessive = IsAt('+');
        if (isLazy || isPossessive)
            _position++;
        _output.Append(quantifier);
        if (isLazy)
            _output.Append('?');

        // A possessive quantifier does not backtrack, which .NET expresses with an atomic group.
        if (isPossessive)
            _output.Insert(_atomStart, "(?>").Append(')');
        _atomStart = -1;
    }

    /// <summary>
    /// Returns the quantifier `{n}`, `{n,}` or `{n,m}` at the current position, without consuming it.
    /// </summary>
    private string PeekRepetition()
    {
        var end = text.IndexOf('}', _position);
        var quantifier = end < 0 ? "" : text[_position..(end + 1)];
        return Regex.IsMatch(quantifier, @"\A\{[0-9]{1,9}(,[0-9]{0,9})?\}\z", RegexOptions.NonBacktracking)
            ? quantifier
            : throw new ArgumentException("Illegal repetition");
    }

    private void OpenGroup()
    {
        _groupStarts.Push(_output.Length);
        _atomStart = -1;
        var isPlainGroup = _position + 1 >= text.Length || text[_position + 1] != '?';
        if (isPlainGroup)
        {
            _position++;
            _output.Append('(');
            return;
        }
        _position += 2;
        // Lookarounds, non-capturing groups and atomic groups are written the same way in .NET.
        foreach (var known in new[] { "<=", "<!", ":", "=", "!", ">" })
        {
            if (!text.AsSpan(_position).StartsWith(known))
                continue;
            _output.Append("(?").Append(known);
            _position += known.Length;
            return;
        }
        if (IsAt('<'))
            OpenNamedGroup();
        else
            OpenWithFlags();
    }

    private void OpenNamedGroup()
    {
        var end = text.IndexOf('>', _position);
        var name = end < 0 ? "" : text[(_position + 1)..end];
        if (name.Length == 0 || !char.IsAsciiLetter(name[0]) || !name.All(char.IsAsciiLetterOrDigit))
            throw new ArgumentException(
                "named capturing group is missing trailing '>' or has no name of letters and digits"
            );

        // .NET numbers named groups after all unnamed groups, whereas Java numbers all groups from left to right. Wrap
        // the named group in an unnamed group, so that a backreference such as \1 means the same as in Java.
        _namedGroupDepths.Add(_groupStarts.Count);
        _output.Append("((?<").Append(name).Append('>');
        _position = end + 1;
    }

    /// <summary>
    /// Translates `(?flags)` or the start of `(?flags:...)`. It drops `d`, `u` and `U`, which change nothing for ASCII.
    /// </summary>
    private void OpenWithFlags()
    {
        var flags = new StringBuilder();
        for (; _position < text.Length && text[_position] is not (')' or ':'); _position++)
        {
            if (!"idmsuxU-".Contains(text[_position], StringComparison.Ordinal))
                throw new ArgumentException("Unknown inline modifier");
            if ("imsx-".Contains(text[_position], StringComparison.Ordinal))
                flags.Append(text[_position]);
        }
        if (_position >= text.Length)
            throw new ArgumentException("Unknown inline modifier");
        var translatedFlags = flags.ToString().TrimEnd('-');
        var opensGroup = text[_position] == ':';
        _position++;
        if (opensGroup)
        {
            _output.Append("(?").Append(translatedFlags).Append(':');
            return;
        }
        // `(?flags)` only sets flags, and opens no group.
        _groupStarts.Pop();
        if (translatedFlags.Length > 0)
            _output.Append("(?").Append(translatedFlags).Append(')');
    }

    private void CloseGroup()
    {
        if (_namedGroupDepths.Remove(_groupStarts.Count))
            _output.Append(')');
        if (!_groupStarts.TryPop(out var groupStart))
            throw new ArgumentException("Unmatched closing ')'");
        _position++;
        _output.Append(')');
        _atomStart = groupStart;
    }

    private void TranslateEscape()
    {
        if (_position + 1 >= text.Length)
            throw new ArgumentException("Unexpected internal error: a backslash at the end");
        switch (text[_position + 1])
        {
            case 'Q':
                TranslateQuotation();
                break;
            case 'b' or 'B' or 'A' or 'G' or 'z' or 'Z':
                AppendAtom(text.Substring(_position, 2));
                _position += 2;
                break;
            // \R is any line break, which .NET lacks.
            case 'R':
                _position += 2;
                AppendAtom(@"(?:\r\n|[\n\x0B\f\r\u0085\u2028\u2029])");
                break;
            // Backreferences, by number and by name, are the same in .NET.
            case >= '1' and <= '9':
                AppendAtom(text.Substring(_position, 2));
                _position += 2;
                break;
            case 'k':
                var end = text.IndexOf('>', _position);
                if (end < 0)
                    throw new ArgumentException(@"\k is not followed by '<' for named capturing group");
                AppendAtom(text[_position..(end + 1)]);
                _position = end + 1;
                break;
            default:
                AppendAtom(TryReadPredefinedClass(out var named) ? $"[{named}]" : Regex.Escape(ReadEscaped()));
                break;
        }
    }

    /// <summary>
    /// Translates `\Q...\E`, in which every character is a literal. Without `\E`, it extends to the end.
    /// </summary>
    private void TranslateQuotation()
    {
        _position += 2;
        var end = text.IndexOf(@"\E", _position, StringComparison.Ordinal);
        var last = end < 0 ? text.Length : end;
        while (_position < last)
        {
            // Only printable ASCII characters can be operators. Regex.Escape would damage the others: it rewrites
            // whitespace, and escapes the group around a surrogate pair.
            var mayBeOperator = text[_position] is > ' ' and <= '~';
            var literal = ReadLiteral();
            AppendAtom(mayBeOperator ? Regex.Escape(literal) : literal);
        }
        if (end >= 0)
            _position += 2;
    }

    /// <summary>
    /// Reads a predefined class such as `\d` or `\p{Lower}`, and returns the contents of the equivalent .NET character
    /// class.
    /// </summary>
    private bool TryReadPredefinedClass(out string members)
    {
        members = "";
        var kind = text[_position + 1];
        if (kind is 'p' or 'P')
        {
            members = (kind == 'P' ? "^" : "") + ReadProperty();
            return true;
        }
        if (!_predefinedClasses.TryGetValue(char.ToLowerInvariant(kind), out var known))
            return false;
        members = (char.IsAsciiLetterUpper(kind) ? "^" : "") + known;
        _position += 2;
        return true;
    }

    /// <summary>Reads `\pL` or `\p{Name}`, and returns the contents of the equivalent character class.</summary>
    private string ReadProperty()
    {
        var name = _position + 2 < text.Length ? text[_position + 2].ToString() : "";
        var end = _position + 3;
        if (name == "{")
        {
            var closingBrace = text.IndexOf('}', _position);
            if (closingBrace < 0)
                throw new ArgumentException("Unclosed character family");
            name = text[(_position + 3)..closingBrace];
            end = closingBrace + 1;
        }
        _position = end;
        if (_membersByPropertyName.TryGetValue(name, out var known))
            return known;
        // Unicode general categories have the same names in Java and .NET.
        var category = name.StartsWith("Is", StringComparison.Ordinal) ? name[2..] : name;
        var looksLikeCategory = category.Length is (1 or 2) && char.IsAsciiLetterUpper(category[0]);
        if (looksLikeCategory)
            return $@"\p{{{category}}}";
        throw new ArgumentException($"Unknown character property name {{{name}}}");
    }

    /// <summary>Reads an escape sequence that stands for one character, and returns that character.</summary>
    private string ReadEscaped()
    {
        var c = text[_position + 1];
        _position += 2;
        switch (c)
        {
            case 't':
                return "\t";
            case 'n':
                return "\n";
            case 'r':
                return "\r";
            case 'f':
                return "\f";
            case 'a':
                return "\a";
            case 'e':
                return "\x1B";
            case '0':
                return ReadCodePoint(maxDigits: 3, radix: 8, "Illegal octal escape sequence");
            // \cX is the control character Ctrl-X.
            case 'c' when _position < text.Length:
                return ((char)(text[_position++] ^ 64)).ToString();
            case 'u':
                return ReadCodePoint(maxDigits: 4, radix: 16, "Illegal Unicode escape sequence", minDigits: 4);
            case 'x' when IsAt('{'):
                _position++;
                var braced = ReadCodePoint(maxDigits: 6, radix: 16, "Illegal hexadecimal escape sequence");
                if (!IsAt('}'))
                    throw new ArgumentException("Unclosed hexadecimal escape sequence");

                _position++;
                return braced;
            case 'x':
                return ReadCodePoint(maxDigits: 2, radix: 16, "Illegal hexadecimal escape sequence", minDigits: 2);
        }
        if (char.IsAsciiLetter(c))
            throw new ArgumentException("Illegal/unsupported escape sequence");
        return c.ToString();
    }

    private string ReadCodePoint(int maxDigits, int radix, string errorMessage, int minDigits = 1)
    {
        var (value, digits) = (0, 0);
        while (digits < maxDigits && _position < text.Length)
        {
            if (!IsDigit(text[_position], radix) || value * radix > CodePointMax)
                break;
            var digit = int.Parse(text.AsSpan(_position, 1), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            value = value * radix + digit;
            digits++;
            _position++;
        }

        if (digits < minDigits || value > CodePointMax)
            throw new ArgumentException(errorMessage);
        var isSurrogate = value is >= 0xD800 and <= 0xDFFF;
        return isSurrogate ? ((char)value).ToString() : char.ConvertFromUtf32(value);
    }

    private static bool IsDigit(char c, int radix) => radix == 8 ? c is >= '0' and <= '7' : char.IsAsciiHexDigit(c);

    /// <summary>
    /// Translates a bracketed class to an expression that matches one character. An intersection such as
    /// `[a-z&amp;&amp;[^b]]` needs a lookahead in .NET.
    /// </summary>
    private string ReadCharacterClass(int depth)
    {
        if (depth > DepthMax)
            throw new ArgumentException("Character classes are nested too deeply");
        _position++;
        var isNegated = IsAt('^');
        if (isNegated)
            _position++;
        var intersectionOperands = ReadIntersectionOperands(depth);
        if (intersectionOperands.Count == 0)
            throw new ArgumentException("Bad class syntax");

        var intersection = Intersection(intersectionOperands);
        return isNegated ? $@"(?:(?!{intersection})[\s\S])" : intersection;
    }

    /// <summary>
    /// Reads up to and including the closing `]`. Returns one expression for each part between the intersection
    /// operators, which is a single expression for an ordinary class.
    /// </summary>
    private List<string> ReadIntersectionOperands(int depth)
    {
        List<string> operands = [];
        var members = new StringBuilder();
        List<string> nestedClasses = [];
        for (var isFirst = true; ; isFirst = false)
        {
            if (_position >= text.Length)
                throw new ArgumentException("Unclosed character class");
            // A `]` at the very start is a literal.
            if (IsAt(']') && !isFirst)
                break;
            if (IsAt('['))
                nestedClasses.Add(ReadCharacterClass(depth + 1));
            else if (text.AsSpan(_position).StartsWith("&&"))
            {
                _position += 2;
                EndOperand();
            }
            else if (IsAtEscape() && TryReadPredefinedClass(out var named))
                nestedClasses.Add($"[{named}]");
            else
                ReadRange(members);
        }
        _position++;
        EndOperand();
        return operands;

        void EndOperand()
        {
            if (members.Length > 0 || nestedClasses.Count > 0)
                operands.Add(Union(members, nestedClasses));
            members.Clear();
            nestedClasses.Clear();
        }
    }

    private static string Intersection(List<string> operands)
    {
        if (operands.Count == 1)
            return operands[0];
        // The first operand consumes the character, and the others must match it as lookaheads.
        var lookaheads = operands.Skip(1).Select(static operand => $"(?={operand})");
        return $"(?:{string.Concat(lookaheads)}{operands[0]})";
    }

    /// <summary>
    /// Combines a class's plain members and its nested classes into one expression that matches any of them.
    /// </summary>
    private static string Union(StringBuilder members, List<string> nestedClasses)
    {
        if (members.Length > 0)
            nestedClasses.Insert(0, $"[{members}]");
        return nestedClasses.Count == 1 ? nestedClasses[0] : $"(?:{string.Join('|', nestedClasses)})";
    }

    /// <summary>Reads one member of a character class, or a range such as `a-z`, and appends it.</summary>
    private void ReadRange(StringBuilder members)
    {
        var first = ReadMember();
        members.Append(EscapeInClass(first));
        var isRange = _position + 1 < text.Length && text[_position] == '-' && text[_position + 1] is not (']' or '[');
        if (!isRange)
            return;
        _position++;
        var last = ReadMember();
        if (string.CompareOrdinal(last, first) < 0)
            throw new ArgumentException("Illegal character range");
        members.Append('-').Append(EscapeInClass(last));
    }

    private string ReadMember()
    {
        if (IsAtEscape())
            return ReadEscaped();
        return text[_position++].ToString();
    }

    private bool IsAtEscape() => text[_position] == '\\' && _position + 1 < text.Length;

    private static string EscapeInClass(string character) =>
        character is "[" or "]" or "\\" or "^" or "-" ? "\\" + character : character;
}
