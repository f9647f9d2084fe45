using System.Globalization;
using System.Text;

namespace Ottla.Schemas.Protobuf;

// The syntax tree of a .proto file. Only the parser, the descriptor reader and the linker modify it.
//
// Protobuf's terms:
// - A oneof is a set of fields of which at most one has a value.
// - An extension is a field that is declared outside its message, which is called the extendee.
// - A group is an old proto2 form that declares a field and its message type at once.
// - Editions, such as 2023, succeed proto2 and proto3. They select behavior through options that are called features.
// - A descriptor is the compiled, binary form of a file, as defined in Google's descriptor.proto.

internal enum ProtoValueKind
{
    /// <summary>A number or an identifier.</summary>
    Word,
    String,
    Message,
    List,
}

/// <summary>The value of an option.</summary>
/// <param name="Kind">Which of the other members is set.</param>
/// <param name="Text">
/// A word, or a string's bytes as Latin-1 characters, because a string literal may hold arbitrary bytes.
/// </param>
/// <param name="Parts">The fields of a message, or the nameless items of a list.</param>
internal sealed record ProtoValue(ProtoValueKind Kind, string Text, List<ProtoOption> Parts)
{
    public static ProtoValue Word(string text) => new(ProtoValueKind.Word, text, []);

    public static ProtoValue Bytes(ReadOnlySpan<byte> bytes) =>
        new(ProtoValueKind.String, Encoding.Latin1.GetString(bytes), []);

    public static ProtoValue String(string text) => Bytes(Encoding.UTF8.GetBytes(text));

    public byte[] ToBytes() => Encoding.Latin1.GetBytes(Text);

    public string DecodeUtf8() => Encoding.UTF8.GetString(ToBytes());
}

internal sealed record ProtoOption(string Name, ProtoValue Value);

/// <summary>Anything that a .proto file declares, or the file itself.</summary>
internal abstract class ProtoElement
{
    public string Name { get; set; } = "";

    /// <summary>With the package and the enclosing messages, without a leading dot.</summary>
    public string FullName { get; set; } = "";

    /// <summary>The offset of its definition in the text.</summary>
    public int Position { get; init; }

    public List<ProtoOption> Options { get; init; } = [];

    /// <summary>The file that defines a message, an enum or an extension.</summary>
    public ProtoFile? File { get; set; }

    /// <summary>`export` or `local` for a message or an enum of edition 2024; otherwise null.</summary>
    public string? Visibility { get; init; }

    public string NameInPackage => FullName[(File?.FullName.Length ?? 0)..].TrimStart('.');

    public ProtoValue? FindOption(string name) => Options.Find(option => option.Name == name)?.Value;

    /// <summary>
    /// A feature of an edition that is set on this element, by its own option or within `features = { }`.
    /// </summary>
    public string? Feature(string name)
    {
        if (Options.Count == 0)
            return null;
        if (FindOption($"features.{name}") is { } ownOption)
            return ownOption.Text;
        return FindOption("features")?.Parts.Find(part => part.Name == name)?.Value.Text;
    }
}

/// <summary>The name of a type as it was written, and what it was resolved to.</summary>
internal sealed class ProtoTypeName(string text, int position = 0)
{
    public string Text => text;

    public int Position => position;

    /// <summary>A message or an enum; null for a scalar.</summary>
    public ProtoElement? Target { get; set; }

    public string FullName => Target is null ? text : "." + Target.FullName;
}

internal sealed class ProtoField : ProtoElement
{
    public const int NumberMax = (1 << 29) - 1;

    /// <summary>`optional`, `required`, `repeated` or null. A map is a repeated field of its entry type.</summary>
    public string? Label { get; init; }

    public required ProtoTypeName Type { get; init; }

    public int Number { get; init; }

    public ProtoOneof? Oneof { get; init; }

    /// <summary>The message that it extends; null for an ordinary field.</summary>
    public ProtoTypeName? Extendee { get; init; }

    /// <summary>A missing scalar or enum means its default value, not "unset".</summary>
    public bool HasImplicitPresence { get; set; }

    /// <summary>Whether the numbers of a repeated field share one tag and length, instead of a tag each.</summary>
    public bool IsPacked { get; set; }

    /// <summary>It is a proto2 group, whose declaration also defines its type.</summary>
    public bool IsGroup { get; init; }

    /// <summary>
    /// Its message is written between two tags, without a length: it is a group, or DELIMITED in an edition.
    /// </summary>
    public bool IsGroupEncoded { get; set; }

    public bool IsNumeric => Kind is not ("string" or "bytes" or "message");

    public bool IsRepeated => Label == "repeated";

    public bool IsMap => IsRepeated && Message is { IsMapEntry: true };

    public bool IsRequired => Label == "required" || Feature("field_presence") == "LEGACY_REQUIRED";

    public ProtoMessage? Message => Type.Target as ProtoMessage;

    public ProtoEnum? Enum => Type.Target as ProtoEnum;

    /// <summary>The scalar type, `message` or `enum`.</summary>
    public string Kind =>
        Type.Target switch
        {
            null => Type.Text,
            ProtoMessage => "message",
            _ => "enum",
        };

    public int WireType =>
        Kind switch
        {
            "fixed64" or "sfixed64" or "double" => ProtoWireType.Fixed64,
            "fixed32" or "sfixed32" or "float" => ProtoWireType.Fixed32,
            "message" when IsGroupEncoded => ProtoWireType.StartGroup,
            "string" or "bytes" or "message" => ProtoWireType.LengthPrefixed,
            _ => ProtoWireType.Varint,
        };

    /// <summary>
    /// The scalar types, indexed by their type number in descriptor.proto. The nulls are the unused 0, group, message
    /// and enum.
    /// </summary>
    public static List<string?> Scalars { get; } =
    [
        null,
        "double",
        "float",
        "int64",
        "uint64",
        "int32",
        "fixed64",
        "fixed32",
        "bool",
        "string",
        null,
        null,
        "bytes",
        "uint32",
        null,
        "sfixed32",
        "sfixed64",
        "sint32",
        "sint64",
    ];

    /// <summary>`order_id` becomes `orderId`: the default name in JSON.</summary>
    public static string CamelCase(string name) =>
        string.Concat(
            name.Split('_')
                .Select((word, at) => at == 0 || word.Length == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..])
        );

    /// <summary>
    /// The name of a map's entry type: `order_ids` gives `OrderIdsEntry`. The added underscore capitalizes the first
    /// word.
    /// </summary>
    public static string EntryNameOf(string mapField) => CamelCase("_" + mapField) + "Entry";
}

internal sealed class ProtoOneof : ProtoElement;

/// <summary>The numbers and names that a message or an enum has reserved, so that they are not used again.</summary>
internal sealed class ProtoReserved
{
    /// <summary>Both ends are included.</summary>
    public List<(int From, int To)> Ranges { get; } = [];

    public List<string> Names { get; } = [];
}

/// <summary>A file or a message: an element in which types and extensions can be declared.</summary>
internal abstract class ProtoScope : ProtoElement
{
    /// <summary>
    /// The messages in declaration order, including the entry types of maps. The message indexes of Confluent's wire
    /// format count in this order.
    /// </summary>
    public List<ProtoMessage> Messages { get; } = [];

    public List<ProtoEnum> Enums { get; } = [];

    public List<ProtoField> Extensions { get; } = [];

    public IEnumerable<ProtoMessage> AllMessages =>
        Messages.SelectMany(message => message.AllMessages.Prepend(message));
}

internal sealed class ProtoMessage : ProtoScope
{
    public List<ProtoField> Fields { get; } = [];

    public Dictionary<int, ProtoField> FieldsByNumber { get; } = [];

    public List<ProtoOneof> Oneofs { get; } = [];

    public ProtoReserved Reserved { get; } = new();

    public List<(int From, int To)> ExtensionRanges { get; } = [];

    /// <summary>
    /// The highest number of an extension. The old MessageSet format allows more than other messages.
    /// </summary>
    public int ExtensionMax =>
        FindOption("message_set_wire_format")?.Text == "true" ? int.MaxValue - 1 : ProtoField.NumberMax;

    public bool IsMapEntry => Options.Count > 0 && FindOption("map_entry")?.Text == "true";
}

internal sealed class ProtoEnumValue : ProtoElement
{
    public int Number { get; init; }
}

internal sealed class ProtoEnum : ProtoElement
{
    public List<ProtoEnumValue> Values { get; } = [];

    public ProtoReserved Reserved { get; } = new();

    /// <summary>An unknown number is returned as text.</summary>
    public string NameOf(int number) =>
        Values.Find(value => value.Number == number)?.Name ?? number.ToString(CultureInfo.InvariantCulture);
}

internal sealed class ProtoMethod : ProtoElement
{
    public required (ProtoTypeName Type, bool IsStream) Input { get; init; }

    public required (ProtoTypeName Type, bool IsStream) Output { get; init; }
}

internal sealed class ProtoService : ProtoElement
{
    public List<ProtoMethod> Methods { get; } = [];
}

/// <param name="Path">The name of the file.</param>
/// <param name="Modifier">`public`, `weak`, `option` or null.</param>
/// <param name="Position">The offset in the text.</param>
internal sealed record ProtoImport(string Path, string? Modifier, int Position = 0)
{
    public ProtoFile? Target { get; set; }
}

/// <summary>A .proto file. Its full name is its package.</summary>
internal sealed class ProtoFile : ProtoScope
{
    /// <summary>`proto2`, `proto3` or the year of an edition.</summary>
    public string Syntax { get; set; } = "proto2";

    /// <summary>The released editions, with their numbers in a descriptor.</summary>
    public static Dictionary<string, int> Editions { get; } =
        new()
        {
            ["2023"] = 1000,
            ["2024"] = 1001,
            ["2026"] = 1002,
        };

    public bool IsEdition2024OrLater => IsEdition && Syntax != "2023";

    public bool IsEdition => Syntax is not ("proto2" or "proto3");

    public List<ProtoImport> Imports { get; } = [];

    public List<ProtoService> Services { get; } = [];

    /// <summary>The messages, enums and extensions that it defines, by full name.</summary>
    public Dictionary<string, ProtoElement> Symbols { get; } = [];
}
