using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Ottla.Schemas.Protobuf;

/// <summary>Writes a file in one fixed layout, without comments. Messages keep their order, because records refer to them by index.</summary>
/// <param name="file">It must be linked if it is normalized.</param>
/// <param name="normalize">Sorts imports, options and fields, and writes full type names.</param>
internal sealed class ProtoPrinter(ProtoFile file, bool normalize)
{
    private readonly StringBuilder _output = new();
    private int _depth;

    public string Print()
    {
        Line($"{(file.IsEdition ? "edition" : "syntax")} = \"{file.Syntax}\";");
        if (file.FullName.Length > 0) Line($"package {file.FullName};");
        if (file.Imports.Count > 0) Line("");
        foreach (var import in Sorted(file.Imports, import => import.Path))
            Line($"import {(import.Modifier is null ? "" : import.Modifier + " ")}{Text(ProtoValue.String(import.Path))};");
        if (file.Options.Count > 0) Line("");
        WriteOptions(file);
        Line("");
        file.Messages.ForEach(WriteMessage);
        WriteEnumsAndExtensions(file);
        foreach (var service in file.Services) Block("service", service, () => service.Methods.ForEach(WriteMethod));
        return _output.ToString();
    }

    /// <summary>Bytes as the content of a string literal.</summary>
    public static string Escape(byte[] bytes, bool keepsUnicode)
    {
        var isText = keepsUnicode && Utf8.IsValid(bytes);
        return string.Concat((isText ? Encoding.UTF8 : Encoding.Latin1).GetString(bytes).Select(letter => letter switch
        {
            '"' or '\\' => $"\\{letter}",
            '\n' => "\\n",
            _ when letter < ' ' || (letter > '~' && !isText) => "\\" + Convert.ToString(letter, 8).PadLeft(3, '0'),
            _ => $"{letter}",
        }));
    }

    private void WriteMessage(ProtoMessage message) => Block("message", message, () =>
    {
        WriteReserved(message.Reserved, ProtoField.NumberMax);
        WriteRanges("extensions", message.ExtensionRanges, ProtoField.NumberMax);
        var entries = message.Messages.Where(inner => inner is { IsMapEntry: true, Fields.Count: 2 }).DistinctBy(inner => inner.Name).ToDictionary(inner => inner.Name);
        var implied = message.Fields.Select(EntryOf).ToHashSet();
        var pending = new Queue<ProtoMessage>(message.Messages);
        var oneofs = message.Fields.Where(field => field.Oneof is not null).ToLookup(field => field.Oneof);
        var written = new HashSet<ProtoElement>();
        foreach (var field in ByNumber(message.Fields))
        {
            if (field.Oneof is { } oneof)
            {
                if (written.Add(oneof)) Block("oneof", oneof, () => ByNumber(oneofs[oneof]).ForEach(WriteField));
            }
            else if (EntryOf(field) is { } entry)
            {
                // The entry type of a map takes its index from the position of the field.
                while (!written.Contains(entry) && pending.Dequeue() is var inner && written.Add(inner))
                {
                    if (!implied.Contains(inner)) WriteMessage(inner);
                }

                Line($"map<{Name(entry.Fields[0].Type)}, {Name(entry.Fields[1].Type)}> {field.Name} = {field.Number}{OptionList(field)};");
            }
            else
            {
                WriteField(field);
            }
        }

        foreach (var inner in pending.Where(inner => !implied.Contains(inner))) WriteMessage(inner);
        WriteEnumsAndExtensions(message);

        ProtoMessage? EntryOf(ProtoField field) => field.IsRepeated && entries.GetValueOrDefault(ProtoField.EntryNameOf(field.Name)) is { } entry
            && (field.Type.Text == entry.Name || field.Type.Text.EndsWith($"{message.Name}.{entry.Name}", StringComparison.Ordinal)) ? entry : null;
    });

    private void WriteField(ProtoField field) =>
        Line($"{(field.Label is null ? "" : field.Label + " ")}{Name(field.Type)} {field.Name} = {field.Number}{OptionList(field)};");

    private void WriteEnumsAndExtensions(ProtoScope scope)
    {
        foreach (var type in Sorted(scope.Enums, type => type.Name))
        {
            Block("enum", type, () =>
            {
                WriteReserved(type.Reserved, int.MaxValue);
                foreach (var value in type.Values) Line($"{value.Name} = {value.Number}{OptionList(value)};");
            });
        }

        foreach (var fields in scope.Extensions.GroupBy(field => Name(field.Extendee!)))
            Block("extend", new ProtoOneof { Name = fields.Key }, () => ByNumber(fields).ForEach(WriteField));
    }

    private void WriteMethod(ProtoMethod method)
    {
        var signature = $"{method.Name} ({Argument(method.Input)}) returns ({Argument(method.Output)})";
        if (method.Options.Count == 0) Line($"rpc {signature};");
        else Block("rpc", new ProtoOneof { Name = signature, Options = method.Options }, () => { });

        string Argument((ProtoTypeName Type, bool IsStream) argument) => (argument.IsStream ? "stream " : "") + Name(argument.Type);
    }

    private void WriteReserved(ProtoReserved reserved, int max)
    {
        WriteRanges("reserved", reserved.Ranges, max);
        var names = Sorted(reserved.Names, name => name).Select(name => file.IsEdition ? name : Text(ProtoValue.String(name)));
        if (reserved.Names.Count > 0) Line($"reserved {string.Join(", ", names)};");
    }

    private void WriteRanges(string keyword, List<(int From, int To)> ranges, int max)
    {
        var texts = (normalize ? ranges.Order() : ranges.AsEnumerable()).Select(range =>
            range.From == range.To ? $"{range.From}" : $"{range.From} to {(range.To == max ? "max" : range.To.ToString(CultureInfo.InvariantCulture))}");
        if (ranges.Count > 0) Line($"{keyword} {string.Join(", ", texts)};");
    }

    private void Block(string keyword, ProtoElement element, Action writeContent)
    {
        Line($"{keyword} {element.Name} {{");
        _depth++;
        WriteOptions(element);
        writeContent();
        _depth--;
        Line("}");
    }

    private void WriteOptions(ProtoElement element)
    {
        foreach (var option in Sorted(element.Options, option => option.Name)) Line($"option {option.Name} = {Text(option.Value)};");
    }

    private string OptionList(ProtoElement element) => element.Options.Count == 0 ? ""
        : $" [{string.Join(", ", Sorted(element.Options, option => option.Name).Select(option => $"{option.Name} = {Text(option.Value)}"))}]";

    private string Text(ProtoValue value) => value.Kind switch
    {
        ProtoValueKind.Word => value.Text,
        ProtoValueKind.String => $"\"{Escape(value.ToBytes(), keepsUnicode: true)}\"",
        ProtoValueKind.List => $"[{string.Join(", ", value.Parts.Select(item => Text(item.Value)))}]",
        _ => $"{{ {string.Join(", ", Sorted(value.Parts, part => part.Name).Select(part => $"{part.Name}: {Text(part.Value)}"))} }}",
    };

    private string Name(ProtoTypeName type) => normalize ? type.FullName : type.Text;

    private List<ProtoField> ByNumber(IEnumerable<ProtoField> fields) => [.. normalize ? fields.OrderBy(field => field.Number) : fields];

    private IEnumerable<T> Sorted<T>(List<T> items, Func<T, string> key) => normalize ? items.OrderBy(key, StringComparer.Ordinal) : items;

    private void Line(string text) => _output.Append(' ', 2 * _depth).Append(text).Append('\n');
}
