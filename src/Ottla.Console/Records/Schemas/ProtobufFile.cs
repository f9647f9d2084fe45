using System.Globalization;
using System.Text.RegularExpressions;
using Ottla.Console.Http;

namespace Ottla.Console.Records.Schemas;

/// <summary>Reads the text of a `.proto` file, as far as it says how values are written: messages, enums, oneofs and maps. Options, services and extensions are passed
/// over.</summary>
/// <remarks>Of imported files only Google's well-known types are known; others have to be pasted in.</remarks>
internal sealed partial class ProtobufFile(string text)
{
    private const int DepthMax = 32;

    private const string WellKnown = """
        syntax = "proto3";
        message google.protobuf.Timestamp { int64 seconds = 1; int32 nanos = 2; } message google.protobuf.Duration { int64 seconds = 1; int32 nanos = 2; }
        message google.protobuf.Struct { map<string, Value> fields = 1; } message google.protobuf.ListValue { repeated Value values = 1; }
        message google.protobuf.Value { oneof kind { NullValue null_value = 1; double number_value = 2; string string_value = 3;
          bool bool_value = 4; Struct struct_value = 5; ListValue list_value = 6; } }
        enum google.protobuf.NullValue { NULL_VALUE = 0; } message google.protobuf.FieldMask { repeated string paths = 1; }
        message google.protobuf.Any { string type_url = 1; bytes value = 2; } message google.protobuf.Empty { }
        message google.protobuf.DoubleValue { double value = 1; } message google.protobuf.FloatValue { float value = 1; }
        message google.protobuf.Int64Value { int64 value = 1; } message google.protobuf.UInt64Value { uint64 value = 1; }
        message google.protobuf.Int32Value { int32 value = 1; } message google.protobuf.UInt32Value { uint32 value = 1; }
        message google.protobuf.BoolValue { bool value = 1; } message google.protobuf.StringValue { string value = 1; } message google.protobuf.BytesValue { bytes value = 1; }
        """;

    private static readonly HashSet<string> _scalars =
    [
        "double", "float", "int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64", "bool", "string", "bytes",
    ];

    private readonly Dictionary<string, ProtobufMessage> _messages = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Dictionary<long, string>> _enums = new(StringComparer.Ordinal);
    private List<string> _words = [];
    private int _at;

    /// <summary>Whether fields without a label omit their default value on the wire, as in proto3.</summary>
    private bool _isPresenceImplicit;

    /// <param name="messageName">The full or short name of the message type; empty to detect it for each value.</param>
    /// <exception cref="RefusedException">The file is invalid or has no such message type.</exception>
    public ProtobufSchema Read(string messageName)
    {
        ReadAll(WellKnown);
        var top = ReadAll(text);
        if (top.Count == 0) throw new RefusedException("Invalid schema: it is neither Avro (JSON) nor a .proto file with a message.");
        foreach (var message in _messages.Values)
        {
            foreach (var (number, field) in message.Fields.ToList()) message.Fields[number] = field with { Type = Resolve(field.Type, message.FullName) };
        }

        return new ProtobufSchema(top, _messages, _enums, messageName.Length == 0 ? null : Find(messageName.TrimStart('.')));
    }

    private ProtobufMessage Find(string name)
    {
        if (_messages.TryGetValue(name, out var exact)) return exact;
        var own = _messages.Keys.Where(full => !full.StartsWith("google.protobuf.", StringComparison.Ordinal)).ToList();
        var matches = own.FindAll(full => full.EndsWith($".{name}", StringComparison.Ordinal));
        if (matches.Count == 1) return _messages[matches[0]];
        var choices = string.Join(", ", (matches.Count == 0 ? own : matches).Take(20));
        throw new RefusedException($"The message type {name} is {(matches.Count == 0 ? "not in the schema" : "ambiguous")}. Use one of: {choices}.");
    }

    private List<ProtobufMessage> ReadAll(string from)
    {
        (_words, _at) = ([.. Words().Matches(from).Select(word => word.Value).Where(IsNoComment)], 0);
        _isPresenceImplicit = false;
        var (top, space) = (new List<ProtobufMessage>(), "");
        while (_at < _words.Count)
        {
            var word = Next();
            if (word == "package")
            {
                space = Next() + ".";
                Expect(";");
            }
            else if (word == "message") top.Add(Message(space, 0));
            else if (word == "enum") Enum(space);
            else if (word is "syntax" or "edition") _isPresenceImplicit = Statement().Exists(part => part.Trim('"', '\'') == "proto3");
            else if (word != ";") _isPresenceImplicit = IsImplicit(Statement()) ?? _isPresenceImplicit;
        }

        return top;
    }

    private static bool IsNoComment(string word) => !word.StartsWith("//", StringComparison.Ordinal) && !word.StartsWith("/*", StringComparison.Ordinal);

    private ProtobufMessage Message(string space, int depth)
    {
        var message = new ProtobufMessage(space + Next(), [], []);
        _messages[message.FullName] = message;
        Expect("{");
        Fields(message, depth);
        return message;
    }

    private void Fields(ProtobufMessage message, int depth, string? oneof = null)
    {
        if (depth > DepthMax) throw new RefusedException($"Invalid Protobuf schema: messages are nested too deeply (more than {DepthMax} levels).");
        while (true)
        {
            var word = Next();
            switch (word)
            {
                case "}": return;
                case ";": break;
                case "message": message.Inner.Add(Message(message.FullName + ".", depth + 1)); break;
                case "enum": Enum(message.FullName + "."); break;
                case "option" or "reserved" or "extensions" or "extend": Pass(); break;
                case "oneof":
                    var name = Next();
                    Expect("{");
                    Fields(message, depth + 1, name);
                    break;
                default: Field(message, word, oneof); break;
            }
        }
    }

    private void Field(ProtobufMessage message, string word, string? oneof)
    {
        var isRepeated = word == "repeated";
        var hasLabel = word is "repeated" or "optional" or "required";
        if (hasLabel) word = Next();
        string? key = null;
        if (word == "map")
        {
            Expect("<");
            key = Next();
            if (!_scalars.Contains(key)) throw new RefusedException($"Invalid Protobuf schema: {key} cannot be the key type of a map.");
            Expect(",");
            word = Next();
            Expect(">");
        }

        var name = Next();
        Expect("=");
        var number = (int)Number();
        var isImplicit = (IsImplicit(Statement()) ?? _isPresenceImplicit) && !hasLabel && oneof is null;
        message.Fields[number] = new ProtobufField(name, word, isRepeated, key, isImplicit, oneof);
    }

    /// <summary>The `features.field_presence` option of Protobuf editions; null if the statement does not set it.</summary>
    private static bool? IsImplicit(List<string> statement) =>
        statement.IndexOf("features.field_presence") is >= 0 and var at ? statement.ElementAtOrDefault(at + 2) == "IMPLICIT" : null;

    /// <summary>Consumes and returns the rest of a statement.</summary>
    private List<string> Statement()
    {
        var start = _at;
        Pass();
        return _words[start.._at];
    }

    private void Enum(string space)
    {
        var values = _enums[space + Next()] = [];
        Expect("{");
        while (Next() is var word && word != "}")
        {
            if (word is "option" or "reserved") Pass();
            else if (word != ";")
            {
                Expect("=");
                values.TryAdd(Number(), word);
                Pass();
            }
        }
    }

    /// <summary>A name is looked for from the inside outwards.</summary>
    private string Resolve(string type, string within)
    {
        if (_scalars.Contains(type)) return type;
        if (type[0] == '.') return IsKnown(type[1..]) ? type[1..] : throw Unknown(type);
        for (var space = within; ; space = space.Contains('.', StringComparison.Ordinal) ? space[..space.LastIndexOf('.')] : "")
        {
            var full = space.Length == 0 ? type : $"{space}.{type}";
            if (IsKnown(full)) return full;
            if (space.Length == 0) throw Unknown(type);
        }
    }

    private bool IsKnown(string name) => _messages.ContainsKey(name) || _enums.ContainsKey(name);

    private static RefusedException Unknown(string type) => new($"Invalid Protobuf schema: unknown type {type}. Paste the imported file below the schema.");

    /// <summary>Goes behind the end of a statement, or of its block.</summary>
    private void Pass()
    {
        for (var depth = 0; ;)
        {
            var word = Next();
            if (word is "{" or "[") depth++;
            else if (word is "}" or "]") depth--;
            if (depth == 0 && word is ";" or "}") return;
        }
    }

    private long Number()
    {
        var word = Next();
        var isHex = word.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        return isHex && long.TryParse(word.AsSpan(2), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var hex) ? hex
            : long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number
            : throw new RefusedException($"Invalid Protobuf schema: expected a number but found '{word}'.");
    }

    private void Expect(string wanted)
    {
        var word = Next();
        if (word != wanted) throw new RefusedException($"Invalid Protobuf schema: expected '{wanted}' but found '{word}'.");
    }

    private string Next() => _at < _words.Count ? _words[_at++]
        : throw new RefusedException("Invalid schema: it is neither Avro (JSON) nor a complete .proto file.");

    [GeneratedRegex("""//[^\n]*|/\*[\s\S]*?\*/|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|-?[\w.]+|[^\s\w]""", RegexOptions.CultureInvariant, matchTimeoutMilliseconds: 2_000)]
    private static partial Regex Words();
}
