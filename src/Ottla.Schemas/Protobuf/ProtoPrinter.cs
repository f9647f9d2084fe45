using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Prints a parsed .proto file in one fixed layout, without comments. Messages keep their order, because Confluent's
/// wire format identifies a record's message type by its index in the file.
/// </summary>
/// <remarks>
/// A map or group field also defines a nested message, its inline type, which is printed as part of that field. So
/// fields and nested messages are interleaved: before such a field, the messages that precede its inline type are
/// printed. <see cref="NestedMessageQueue"/> tracks which messages are still to be printed.
/// </remarks>
/// <param name="file">The file. To be normalized, it must have its type names resolved.</param>
/// <param name="normalize">Sorts imports, options and fields, and writes full type names.</param>
internal sealed class ProtoPrinter(ProtoFile file, bool normalize)
{
    private readonly StringBuilder _output = new();
    private int _depth;

    /// <summary>
    /// Prints the text as older releases stored it: without visibility keywords, and without the options that they
    /// dropped.
    /// </summary>
    public bool UsesLegacyFormat { get; init; }

    public string Print()
    {
        WriteLine($"{(file.IsEdition ? "edition" : "syntax")} = \"{file.Syntax}\";");
        if (file.FullName.Length > 0)
            WriteLine($"package {file.FullName};");
        WriteImports();
        if (OptionsOf(file).Count > 0)
            WriteLine("");
        WriteOptions(file);
        WriteLine("");
        WriteMessages(new NestedMessageQueue(file));
        WriteEnumsAndExtensions(file);
        foreach (var service in file.Services)
            WriteBlock("service", service, () => service.Methods.ForEach(WriteMethod));
        return _output.ToString();
    }

    private void WriteImports()
    {
        if (file.Imports.Count > 0)
            WriteLine("");

        // Option imports come last.
        var imports = SortIfNormalizing(file.Imports, import => import.Path)
            .OrderBy(import => import.Modifier == "option");
        foreach (var import in imports)
        {
            var modifier = import.Modifier is null ? "" : import.Modifier + " ";
            WriteLine($"import {modifier}{FormatValue(ProtoValue.String(import.Path))};");
        }
    }

    /// <summary>
    /// Escapes bytes for a string literal. Non-ASCII bytes become octal escapes, unless <paramref name="keepsUnicode"/>
    /// is set and the bytes are valid UTF-8.
    /// </summary>
    public static string Escape(byte[] bytes, bool keepsUnicode)
    {
        var isText = keepsUnicode && Utf8.IsValid(bytes);
        // Latin-1 turns each byte into one character.
        var encoding = isText ? Encoding.UTF8 : Encoding.Latin1;
        var escaped = new StringBuilder();
        foreach (var letter in encoding.GetString(bytes))
        {
            var isUnprintable = letter < ' ' || (letter > '~' && !isText);
            if (letter is '"' or '\\')
                escaped.Append('\\').Append(letter);
            else if (letter == '\n')
                escaped.Append("\\n");
            else if (isUnprintable)
                escaped.Append('\\').Append(Convert.ToString(letter, toBase: 8).PadLeft(3, '0'));
            else
                escaped.Append(letter);
        }

        return escaped.ToString();
    }

    private void WriteBody(ProtoMessage message)
    {
        WriteReserved(message.Reserved, ProtoField.NumberMax);
        WriteRanges("extensions", message.ExtensionRanges, ProtoField.NumberMax);
        var nested = new NestedMessageQueue(message);
        // Keep the fields of each oneof together. Any other field is its own key.
        var fieldsByOneof = SortFieldsIfNormalizing(message.Fields)
            .GroupBy(field => field.Oneof ?? (ProtoElement)field);
        foreach (var fields in fieldsByOneof)
        {
            foreach (var inlineType in fields.Select(nested.DefinedBy).OfType<ProtoMessage>())
                WriteMessages(nested, upTo: inlineType);
            if (fields.Key is ProtoField field)
                WriteField(field, nested.DefinedBy(field));
            else
                WriteBlock("oneof", fields.Key, () =>
                    fields.ToList().ForEach(member => WriteField(member, nested.DefinedBy(member)))
                );
        }

        WriteMessages(nested);
        WriteEnumsAndExtensions(message);
    }

    /// <summary>
    /// Writes the nested messages that were not written yet. An inline type is skipped, because its field writes it.
    /// The exception is a group that is an extension: it is written here with its field, to keep its index.
    /// </summary>
    private void WriteMessages(NestedMessageQueue nested, ProtoMessage? upTo = null)
    {
        foreach (var (message, definingField) in nested.Take(upTo))
        {
            if (definingField is null)
                WriteBlock("message", message, () => WriteBody(message));
            else if (definingField.Extendee is { } extendee)
                WriteBlock($"extend {FormatTypeName(extendee)}", () => WriteField(definingField, message));
        }
    }

    /// <param name="field">The field.</param>
    /// <param name="inlineType">Its type, if it is a map or a group.</param>
    private void WriteField(ProtoField field, ProtoMessage? inlineType)
    {
        var label = field.Label is null ? "" : field.Label + " ";
        var number = $"{field.Number}{FormatOptionList(field)}";
        if (inlineType is null)
            WriteLine($"{label}{FormatTypeName(field.Type)} {field.Name} = {number};");
        else if (field.IsGroup)
            WriteBlock(
                $"{label}group {inlineType.Name} = {number}",
                () => WriteBody(inlineType),
                optionsOwner: inlineType
            );
        else
            WriteLine(
                $"map<{FormatTypeName(inlineType.Fields[0].Type)}, {FormatTypeName(inlineType.Fields[1].Type)}> {field.Name} = {number};"
            );
    }

    private void WriteEnumsAndExtensions(ProtoScope scope)
    {
        foreach (var type in SortIfNormalizing(scope.Enums, type => type.Name))
        {
            WriteBlock("enum", type, () =>
            {
                WriteReserved(type.Reserved, int.MaxValue);
                foreach (var value in type.Values)
                    WriteLine(
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{value.Name} = {value.Number}{FormatOptionList(value)};"
                        )
                    );
            });
        }

        // An extension that is a group was already written by WriteMessages, at the position of its message type.
        var fieldsByExtendee = scope
            .Extensions.Where(field => !field.IsGroup)
            .GroupBy(field => FormatTypeName(field.Extendee!));
        foreach (var fields in fieldsByExtendee)
            WriteBlock($"extend {fields.Key}", () =>
                SortFieldsIfNormalizing(fields).ForEach(field => WriteField(field, inlineType: null))
            );
    }

    private void WriteMethod(ProtoMethod method)
    {
        var signature = $"{method.Name} ({Argument(method.Input)}) returns ({Argument(method.Output)})";
        if (OptionsOf(method).Count == 0)
            WriteLine($"rpc {signature};");
        else
            WriteBlock($"rpc {signature}", writeContent: () => { }, optionsOwner: method);

        string Argument((ProtoTypeName Type, bool IsStream) argument) =>
            (argument.IsStream ? "stream " : "") + FormatTypeName(argument.Type);
    }

    private void WriteReserved(ProtoReserved reserved, int max)
    {
        WriteRanges("reserved", reserved.Ranges, max);
        var names = SortIfNormalizing(reserved.Names, name => name)
            .Select(name => file.IsEdition ? name : FormatValue(ProtoValue.String(name)));
        if (reserved.Names.Count > 0)
            WriteLine($"reserved {string.Join(", ", names)};");
    }

    private void WriteRanges(string keyword, List<(int From, int To)> ranges, int max)
    {
        var texts = (normalize ? ranges.Order() : ranges.AsEnumerable()).Select(RangeText);
        if (ranges.Count > 0)
            WriteLine($"{keyword} {string.Join(", ", texts)};");

        string RangeText((int From, int To) range)
        {
            var start = range.From.ToString(CultureInfo.InvariantCulture);
            if (range.From == range.To)
                return start;
            var end = range.To == max ? "max" : range.To.ToString(CultureInfo.InvariantCulture);
            return $"{start} to {end}";
        }
    }

    private void WriteBlock(string keyword, ProtoElement element, Action writeContent) =>
        WriteBlock(
            $"{(UsesLegacyFormat ? null : element.Visibility)} {keyword} {element.Name}".TrimStart(),
            writeContent,
            element
        );

    private void WriteBlock(string header, Action writeContent, ProtoElement? optionsOwner = null)
    {
        WriteLine($"{header} {{");
        _depth++;
        if (optionsOwner is not null)
            WriteOptions(optionsOwner);
        writeContent();
        _depth--;
        WriteLine("}");
    }

    private void WriteOptions(ProtoElement element)
    {
        foreach (var option in SortIfNormalizing(OptionsOf(element), option => option.Name))
            WriteLine($"option {option.Name} = {FormatValue(option.Value)};");
    }

    private string FormatOptionList(ProtoElement element)
    {
        if (OptionsOf(element).Count == 0)
            return "";
        var assignments = SortIfNormalizing(OptionsOf(element), option => option.Name)
            .Select(option => $"{option.Name} = {FormatValue(option.Value)}");
        return $" [{string.Join(", ", assignments)}]";
    }

    private string FormatValue(ProtoValue value) =>
        value.Kind switch
        {
            ProtoValueKind.Word => value.Text,
            ProtoValueKind.String => $"\"{Escape(value.ToBytes(), keepsUnicode: true)}\"",
            ProtoValueKind.List => $"[{string.Join(", ", value.Parts.Select(item => FormatValue(item.Value)))}]",
            _ => FormatMessageValue(value),
        };

    private string FormatMessageValue(ProtoValue message)
    {
        var fields = SortIfNormalizing(message.Parts, part => part.Name)
            .Select(part => $"{part.Name}: {FormatValue(part.Value)}");
        return $"{{ {string.Join(", ", fields)} }}";
    }

    private List<ProtoOption> OptionsOf(ProtoElement element) =>
        UsesLegacyFormat ? FormerlyDroppedOptions.RemoveFrom(element.Options) : element.Options;

    private string FormatTypeName(ProtoTypeName type) => normalize ? type.FullName : type.Text;

    private List<ProtoField> SortFieldsIfNormalizing(IEnumerable<ProtoField> fields) =>
        [.. normalize ? fields.OrderBy(field => field.Number) : fields];

    private IEnumerable<T> SortIfNormalizing<T>(List<T> items, Func<T, string> key) =>
        normalize ? items.OrderBy(key, StringComparer.Ordinal) : items;

    private void WriteLine(string text) => _output.Append(' ', 2 * _depth).Append(text).Append('\n');
}
