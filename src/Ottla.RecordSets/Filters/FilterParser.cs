using System.Globalization;
using Ottla.Client.Consuming;

namespace Ottla.RecordSets.Filters;

/// <summary>
/// Parses one filter by recursive descent:
/// <code>
/// or        = and { ("or" | "||") and }
/// and       = condition { ("and" | "&amp;&amp;") condition }
/// condition = ("not" | "!") condition | "(" or ")" | field operator literal | literal
/// </code>
/// </summary>
/// <remarks>
/// Users type filters into the web console and `ottla records`, for example `value.city = New York and not offset &lt;
/// 100`. A literal on its own is searched for in the key, the value and the headers. There is no tokenizer, because an
/// unquoted literal may contain spaces, quotes and operators (`New York`, `"id":7`). Such a literal ends at the next
/// `and` or `or`, or at the end of its group.
/// <para>
/// The Parse methods consume text, and return a predicate for what they have read. They look ahead with a
/// <see cref="FilterScanner"/>. The Reject and Validate methods are not part of the grammar: they find likely mistakes,
/// so that those give an error instead of a search that silently matches nothing.
/// </para>
/// </remarks>
internal sealed class FilterParser(string text)
{
    /// <summary>Parsing and matching recurse, and a stack overflow would end the broker.</summary>
    private const int DepthMax = 32;

    private const string QuoteHint = "To search for this as text, put it in quotes";

    private readonly FilterScanner _scanner = new(text);
    private int _position;
    private int _openGroups;

    public static RecordSetException Error(int index, string problem) =>
        new($"Invalid filter at position {index + 1}: {problem}.");

    public Predicate<ConsumedRecord> Parse()
    {
        var filter = ParseOr(depth: 0);
        if (_position == text.Length)
            return filter;
        throw Error(_position, text[_position] == ')' ? "this ')' has no matching '('" : "expected 'and' or 'or'");
    }

    private Predicate<ConsumedRecord> ParseOr(int depth)
    {
        List<Predicate<ConsumedRecord>> parts = [ParseAnd(depth)];
        while (TryConsume("or", "||"))
            parts.Add(ParseAnd(depth));
        return parts.Count == 1 ? parts[0] : record => parts.Exists(part => part(record));
    }

    private Predicate<ConsumedRecord> ParseAnd(int depth)
    {
        List<Predicate<ConsumedRecord>> parts = [ParseCondition(depth)];
        while (TryConsume("and", "&&"))
            parts.Add(ParseCondition(depth));
        return parts.Count == 1 ? parts[0] : record => parts.TrueForAll(part => part(record));
    }

    private Predicate<ConsumedRecord> ParseCondition(int depth)
    {
        _position = _scanner.NextNonSpace(_position);
        var start = _position;
        if (depth > DepthMax)
            throw Error(start, $"conditions can be nested at most {DepthMax} levels deep");
        if (_scanner.IsConditionEndAt(start))
            throw Error(start, "expected a condition, such as key = paris");
        var negationLength = _scanner.NegationLength(start);
        if (negationLength > 0)
        {
            _position += negationLength;
            var negated = ParseCondition(depth + 1);
            return record => !negated(record);
        }

        if (text[start] == '(')
            return ParseGroup(depth);
        if (_scanner.FieldAt(start) is not { } field)
            return ParseSearchText();
        if (_scanner.OperatorAt(field.End) is { } op)
            return ParseComparison(field, op);
        return ParseFieldWithoutOperator(field, start);
    }

    private Predicate<ConsumedRecord> ParseFieldWithoutOperator(FilterField field, int start)
    {
        if (HasUnknownOperator(field, start))
        {
            // Point at the word that should have been the operator, such as `is` in `value.city is Paris`.
            var space = text.IndexOf(' ', start, field.End - start);
            throw Error(
                space < 0 ? field.End : _scanner.NextNonSpace(space),
                $"expected one of the operators = != > >= < <= ~. {QuoteHint}"
            );
        }

        var containsText = ParseSearchText();
        if (field.Path.Length == 0 || field.Name is not ("key" or "value" or "headers"))
            return containsText;

        // A path without an operator is ambiguous: `value.rain` probably tests a JSON field, but `value.serializer` is
        // probably text to search for. So match a record that contains the text, or in which the field is neither null
        // nor false.
        var isNull = new FieldComparison(field.Name, field.Path, "=", "null", isQuoted: false);
        var isFalse = new FieldComparison(field.Name, field.Path, "=", "false", isQuoted: false);
        return record => containsText(record) || !(isNull.Matches(record) || isFalse.Matches(record));
    }

    /// <summary>
    /// Whether a field without a known operator looks like a mistyped comparison rather than text to search for.
    /// </summary>
    private bool HasUnknownOperator(FilterField field, int start)
    {
        // A bare name such as `key` may begin ordinary text, so only SQL's BETWEEN, LIKE and IN (...) count.
        if (field.Path.Length == 0)
        {
            var isNegated = _scanner.IsWordAt(field.End, "not");
            if (_scanner.IsWordAt(isNegated ? _scanner.NextNonSpace(field.End + "not".Length) : field.End, "between"))
                return true;
            if (_scanner.IsWordAt(field.End, "like"))
                return true;
            return _scanner.IsWordAt(field.End, "in")
                && _scanner.CharAt(_scanner.NextNonSpace(field.End + "in".Length)) == '(';
        }

        // After a path, any further text in the same condition was meant as an operator.
        if (!_scanner.IsConditionEndAt(field.End))
            return true;

        // Names may contain spaces, so `value.city is Paris` has been read as one field.
        return text.AsSpan(start, field.End - start).Trim().Contains(' ');
    }

    private Predicate<ConsumedRecord> ParseGroup(int depth)
    {
        var start = _position++;
        _openGroups++;
        var group = ParseOr(depth + 1);
        if (_position == text.Length)
            throw Error(start, "this '(' is not closed");
        if (text[_position] != ')')
            throw Error(_position, "expected 'and', 'or' or ')'");
        _position++;
        _openGroups--;
        return group;
    }

    private Predicate<ConsumedRecord> ParseSearchText()
    {
        RejectComparisonWithUnknownField();
        var wanted = ParseLiteral(isOperand: false).Text;
        var search = new TextSearch(wanted);
        return record =>
            search.IsIn(record.Key) || search.IsIn(record.Value) || AnyHeaderContains(record, wanted, search);
    }

    private static bool AnyHeaderContains(ConsumedRecord record, string wanted, TextSearch search)
    {
        foreach (var header in record.Headers)
        {
            if (
                header.Key.Contains(wanted, StringComparison.Ordinal)
                || (header.Value is { } value && search.IsIn(value))
            )
                return true;
        }

        return false;
    }

    /// <summary>
    /// The space after the operator decides: `city = Paris` is reported as an error, but `level=error` is common text
    /// in logs and is searched for.
    /// </summary>
    private void RejectComparisonWithUnknownField()
    {
        var nameEnd = _position;
        while (char.IsLetterOrDigit(_scanner.CharAt(nameEnd)) || _scanner.CharAt(nameEnd) is '.' or '_' or '-')
            nameEnd++;
        var operatorAt = _scanner.NextNonSpace(nameEnd);
        if (_scanner.OperatorSymbolAt(operatorAt) is not { } op)
            return;
        if (!char.IsWhiteSpace(_scanner.CharAt(operatorAt + op.Length)))
            return;

        var problem =
            nameEnd == _position ? $"expected a field before '{op}'" : $"unknown field '{text[_position..nameEnd]}'";
        throw Error(
            _position,
            $"{problem}. Use key, value, value.NAME, headers.NAME, offset, partition or timestamp. {QuoteHint}"
        );
    }

    private Predicate<ConsumedRecord> ParseComparison(FilterField field, string op)
    {
        var isNumeric = field.Name is "offset" or "partition" or "timestamp";
        if (field.Name == "headers" && field.Path.Length == 0)
            throw Error(field.End, "expected a header name, as in headers.source = web");
        if (isNumeric && field.Path.Length > 0)
            throw Error(_position, $"{field.Name} has no fields");
        if (Array.IndexOf(field.Path, "") >= 0)
            throw Error(field.End, "expected a field name after each '.'");
        var afterOperator = field.End + op.Length;
        _position = _scanner.NextNonSpace(afterOperator);
        var start = _position;
        ValidateOperandStart(field, op, start);
        var (operand, isQuoted) = ParseLiteral(isOperand: true);
        if (!isQuoted)
            RejectDecimalComma(op, operand, start);

        op = NormalizeOperator(op);
        var isSubstringTest = op.Contains('~', StringComparison.Ordinal);
        if (isNumeric && !isSubstringTest)
            operand = ToNumericOperand(field, operand, start);

        return new FieldComparison(field.Name, field.Path, op, operand, isQuoted && !isNumeric).Matches;
    }

    /// <summary>An operand such as `20,5` would silently be ordered as text instead of as a number.</summary>
    private static void RejectDecimalComma(string op, string operand, int start)
    {
        var hasNumberWithComma =
            operand.Contains(',', StringComparison.Ordinal) && ExactNumber.Parse(operand.Replace(',', '.')) is not null;
        var isOrderingOperator = op is "<" or "<=" or ">" or ">=";
        if (hasNumberWithComma && isOrderingOperator)
            throw Error(start, "write a number with a decimal point and no commas, as in 20.5");
    }

    private static string NormalizeOperator(string op) =>
        op switch
        {
            "==" => "=",
            "<>" => "!=",
            "contains" => "~",
            _ => op,
        };

    /// <summary>
    /// Returns a number unchanged, and converts a time to Unix milliseconds if the field is the timestamp.
    /// </summary>
    private static string ToNumericOperand(FilterField field, string operand, int start)
    {
        if (ExactNumber.Parse(operand) is not null)
            return operand;

        if (field.Name != "timestamp")
            throw Error(start, $"{field.Name} must be compared with a number");

        var time = FilterTime.Parse(operand)
            ?? throw Error(start, "expected milliseconds since 1970 or an ISO 8601 time, such as 2026-01-31T12:00:00Z");
        return time.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// Throws unless a value begins at <paramref name="start"/>, the first non-space after the operator.
    /// </summary>
    private void ValidateOperandStart(FilterField field, string op, int start)
    {
        // Two symbols in a row, such as `=>` or `= = 1`, are a mistyped operator. In `= <a>`, the second one begins the
        // value.
        var touchesOperator = start == field.End + op.Length;
        if (_scanner.OperatorSymbolAt(start) is { } second)
        {
            var secondEnd = start + second.Length;
            if (touchesOperator || char.IsWhiteSpace(_scanner.CharAt(secondEnd)))
                throw Error(field.End, $"unknown operator '{text[field.End..secondEnd]}'. Use = != > >= < <= or ~");
        }

        // A keyword with nothing after it is a value: value.state = OR.
        var isKeywordValue =
            _scanner.IsLastWordOfCondition(start, "or") || _scanner.IsLastWordOfCondition(start, "and");
        if (_scanner.IsConditionEndAt(start) && !isKeywordValue)
            throw Error(start, $"expected a value after '{op}'");
        if (text[start] is '“' or '‘' or '„')
            throw Error(start, "use straight quotes (\" or '), not typographic ones");
    }

    /// <param name="isOperand">
    /// True for the right side of a comparison, and false for search text that stands alone.
    /// </param>
    private (string Text, bool IsQuoted) ParseLiteral(bool isOperand)
    {
        var start = _position;
        if (text[start] is '"' or '\'')
        {
            var (content, end) = _scanner.QuotedAt(start) ?? throw Error(start, "this quote is not closed");
            // The literal is quoted only if it ends with the closing quote. Otherwise the quotes are part of a longer
            // text, such as "city":"Paris".
            if (_scanner.IsConditionEndAt(_scanner.NextNonSpace(end)) || char.IsWhiteSpace(text[end]))
            {
                _position = end;
                return (content, true);
            }
        }

        return (ParseUnquotedLiteral(isOperand), false);
    }

    /// <summary>
    /// Reads text up to the next `and` or `or`, or the end of its group. Balanced parentheses and double-quoted parts
    /// belong to the text.
    /// </summary>
    private string ParseUnquotedLiteral(bool isOperand)
    {
        var start = _position;
        var openParentheses = 0;
        var outermostOpenedAt = 0;
        for (; _position < text.Length; _position++)
        {
            var current = text[_position];
            var startsWord = _position > start && SeparatesWords(text[_position - 1]);
            if (_scanner.HasTextAt(_position, "&&") || _scanner.HasTextAt(_position, "||"))
                break;
            if (startsWord && (_scanner.IsWordAt(_position, "and") || _scanner.IsWordAt(_position, "or")))
                break;

            if (isOperand && startsWord)
                RejectMissingLogicalOperator();

            if (current == '"' && _scanner.QuotedAt(_position) is { } quoted)
            {
                // Skip to the closing quote.
                _position = quoted.End - 1;
            }
            else if (current == '(')
            {
                if (openParentheses == 0)
                    outermostOpenedAt = _position;
                openParentheses++;
            }
            else if (current == ')')
            {
                // An unmatched ')' ends the literal, except in search text outside any group.
                if (openParentheses > 0)
                    openParentheses--;
                else if (isOperand || _openGroups > 0)
                    break;
            }
        }

        if (isOperand && openParentheses > 0)
            throw Error(outermostOpenedAt, "this '(' is not closed. To use it in a value, put the value in quotes");
        return text[start.._position].TrimEnd();
    }

    private static bool SeparatesWords(char character) => char.IsWhiteSpace(character) || character == ')';

    private void RejectMissingLogicalOperator()
    {
        if (_scanner.StartsComparison(_position))
            throw Error(_position, "expected 'and' or 'or' before this condition");
        var isDanglingOperator =
            text[_position] is ('&' or '|') && _scanner.IsConditionEndAt(_scanner.NextNonSpace(_position + 1));
        if (isDanglingOperator)
            throw Error(_position, "expected '&&' or '||' and another condition");
    }

    private bool TryConsume(string word, string symbol)
    {
        _position = _scanner.NextNonSpace(_position);
        if (_scanner.IsWordAt(_position, word))
            _position += word.Length;
        else if (_scanner.HasTextAt(_position, symbol))
            _position += symbol.Length;
        else
            return false;

        return true;
    }
}
