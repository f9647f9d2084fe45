using System.Globalization;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Rejects a new Protobuf schema that protoc would not compile, since no code could be generated from it. The file's
/// type names must already be resolved.
/// </summary>
/// <remarks>Custom options are not checked: the files that define them are often not registered.</remarks>
internal sealed class ProtoValidator(ProtoTokenizer tokens, ProtoFile file)
{
    private readonly HashSet<ProtoFile> _visibleFiles = [file];
    private readonly HashSet<(ProtoElement?, int)> _usedExtensionNumbers = [];

    private bool IsProto3 => file.Syntax == "proto3";

    /// <exception cref="SchemaException">The file is invalid.</exception>
    public void Validate()
    {
        var paths = new HashSet<string>();
        foreach (var import in file.Imports)
        {
            if (!paths.Add(import.Path))
                throw tokens.Error(import.Position, "the file is imported twice");
            // An `import option` provides only custom options, and makes no types visible.
            if (import.Modifier != "option")
                AddVisible(import.Target);
        }

        CheckOptions(file, "File");
        CheckScope(file, file.Services);
        foreach (var message in file.AllMessages)
            CheckMessage(message);
        foreach (var service in file.Services)
            CheckService(service);
    }

    /// <summary>
    /// Makes an imported file and its public imports visible. Throws if one of them defines a name that this file
    /// defines too.
    /// </summary>
    private void AddVisible(ProtoFile? imported)
    {
        if (imported is null || !_visibleFiles.Add(imported))
            return;
        foreach (var name in imported.Symbols.Keys)
        {
            if (file.Symbols.TryGetValue(name, out var own))
                throw Invalid(own, "is also defined in an imported file");
        }

        foreach (var import in imported.Imports.Where(import => import.Modifier == "public"))
            AddVisible(import.Target);
    }

    /// <summary>
    /// Checks the enums and extensions of a file or message, and that all its names are distinct, including those of
    /// the given members.
    /// </summary>
    private void CheckScope(ProtoScope scope, IEnumerable<ProtoElement> members)
    {
        RequireDistinct([
            .. scope.Messages,
            .. scope.Enums,
            .. scope.Extensions,
            .. members,
            .. scope.Enums.SelectMany(type => type.Values),
        ]);
        scope.Enums.ForEach(CheckEnum);
        scope.Extensions.ForEach(CheckExtension);
    }

    /// <summary>
    /// Checks a field that is added to another message, the extendee. That message must declare a range of numbers for
    /// such fields.
    /// </summary>
    private void CheckExtension(ProtoField field)
    {
        CheckField(field);
        CheckTypeIsVisible(field.Extendee!, field);

        // A range up to `max` is stored as NumberMax, which an extension in the old MessageSet format may exceed.
        var ranges = (field.Extendee!.Target as ProtoMessage)?.ExtensionRanges ?? [];
        var cappedNumber = Math.Min(field.Number, ProtoField.NumberMax);
        var isInRange = ranges.Exists(range => range.From <= field.Number && cappedNumber <= range.To);
        Require(isInRange, field, "must have a number in an extension range of the message that it extends");

        var isNumberUnused = _usedExtensionNumbers.Add((field.Extendee.Target, field.Number));
        Require(isNumberUnused, field, "has the number of another extension");
        Require(!field.IsRequired, field, "is an extension and cannot be required");
    }

    private void CheckMessage(ProtoMessage message)
    {
        CheckOptions(message, "Message");
        CheckScope(message, [.. message.Fields, .. message.Oneofs]);
        if (IsProto3 && message.ExtensionRanges.Count > 0)
            throw Invalid(message, "cannot have extension ranges in proto3");
        // Each field number counts as a range of its own, so that one check also finds a field inside a range.
        var numbers = message.FieldsByNumber.Keys.Select(number => (number, number));
        CheckRanges(message, [.. message.Reserved.Ranges, .. message.ExtensionRanges, .. numbers], lowestAllowed: 1);
        message.Fields.ForEach(CheckField);
        if (AllowsJsonNameConflicts(message))
            return;
        var names = new HashSet<string>();
        foreach (var field in message.Fields)
        {
            var jsonName = field.FindOption("json_name")?.Text ?? ProtoField.CamelCase(field.Name);
            Require(names.Add(jsonName), field, "has the JSON name of another field");
        }
    }

    private bool AllowsJsonNameConflicts(ProtoMessage message)
    {
        if (file.Syntax == "proto2" || message.FindOption("deprecated_legacy_json_field_conflicts") is not null)
            return true;

        return file.IsEdition
            && (message.Feature("json_format") ?? file.Feature("json_format")) == "LEGACY_BEST_EFFORT";
    }

    private void CheckField(ProtoField field)
    {
        CheckOptions(field, "Field");
        CheckTypeIsVisible(field.Type, field);

        if (file.IsEdition && field.Label == "optional")
            throw Invalid(field, "cannot be optional in an edition; use features.field_presence");

        var packedOption = field.FindOption("packed");
        if (file.IsEdition && packedOption is not null)
            throw Invalid(field, "cannot be packed in an edition; use a feature");
        if (packedOption?.Text == "true")
            Require(field.IsRepeated && field.IsNumeric, field, "is packed but not a repeated number");

        var usesClosedEnumInProto3 =
            IsProto3 && field.Extendee is null && field.Enum is not null && !IsOpen(field.Enum);
        Require(!usesClosedEnumInProto3, field, "cannot use a closed enum in proto3");
        if (field.FindOption("default") is not { } value)
            return;
        Require(!IsProto3 && !field.IsRepeated && !field.HasImplicitPresence, field, "cannot have a default");
        Require(IsValidValue(field, value), field, $"has a default that is not of type {field.Type.Text}");
    }

    private void CheckEnum(ProtoEnum type)
    {
        CheckOptions(type, "Enum");
        foreach (var value in type.Values)
            CheckOptions(value, "EnumValue");
        CheckRanges(type, type.Reserved.Ranges, int.MinValue);
        if (IsOpen(type))
            Require(type.Values[0].Number == 0, type, "is an open enum, so its first value must be 0");

        // An alias is a second name for the same number.
        var hasAliases = type.Values.DistinctBy(value => value.Number).Count() < type.Values.Count;
        if (type.FindOption("allow_alias")?.Text == "true")
            Require(hasAliases, type, "has allow_alias but no alias");
    }

    private void CheckService(ProtoService service)
    {
        CheckOptions(service, "Service");
        RequireDistinct(service.Methods);
        foreach (var method in service.Methods)
        {
            CheckOptions(method, "Method");
            foreach (var type in (ProtoTypeName[])[method.Input.Type, method.Output.Type])
            {
                Require(type.Target is ProtoMessage, method, "must take and return messages");
                CheckTypeIsVisible(type, method);
            }
        }
    }

    private void CheckTypeIsVisible(ProtoTypeName type, ProtoElement referrer)
    {
        if (type.Target?.File is not { } definingFile || definingFile == file)
            return;

        // A referenced schema can contain its own copy of a file that is imported here. The type may have been resolved
        // to that copy, so it is also looked up by name.
        var isImported =
            _visibleFiles.Contains(definingFile)
            || _visibleFiles.Any(other => other.Symbols.ContainsKey(type.Target.FullName));
        Require(isImported, referrer, $"uses {type.Text}, whose file is not imported here");
        Require(type.Target.Visibility != "local", referrer, $"uses {type.Text}, which is local to its file");
    }

    /// <summary>
    /// Checks an element's built-in options. The kind selects their definition, such as "Field" for
    /// google.protobuf.FieldOptions.
    /// </summary>
    private void CheckOptions(ProtoElement element, string kind)
    {
        var names = new HashSet<string>();
        foreach (var (name, value) in element.Options)
        {
            var isCustomOption = name.Contains('(', StringComparison.Ordinal);
            if (isCustomOption)
                continue;
            // `default` and `json_name` are valid without being fields of FieldOptions. Only older compilers define
            // `php_generic_services`.
            if ((kind, name) is ("Field", "default" or "json_name") or ("File", "php_generic_services"))
                continue;
            var field = FindBuiltInOption(kind, name);

            string? problem = null;
            if (field is null)
                problem = "is unknown";
            else if (!field.IsRepeated && !names.Add(name))
                problem = "is set twice";
            else if (!file.IsEdition && name.Split('.')[0] == "features")
                problem = "needs an edition";
            else if (field.Message is null && !field.IsRepeated && !IsValidValue(field, value))
                problem = "has an invalid value";
            if (problem is not null)
                throw tokens.Error(element.Position, $"the option {SchemaException.Excerpt(name)} {problem}");
        }
    }

    /// <summary>
    /// Checks that the inclusive ranges are not reversed, do not overlap, and do not start below the lowest allowed
    /// number.
    /// </summary>
    private void CheckRanges(ProtoElement owner, List<(int From, int To)> ranges, long lowestAllowed)
    {
        foreach (var (from, to) in ranges.Order())
        {
            Require(
                from >= lowestAllowed && to >= from,
                owner,
                $"has an invalid or overlapping range of numbers at {from}"
            );
            lowestAllowed = to + 1L;
        }
    }

    /// <summary>
    /// Follows a dotted name, such as `features.field_presence`, through the built-in options message. Returns null for
    /// an unknown option.
    /// </summary>
    private static ProtoField? FindBuiltInOption(string kind, string name)
    {
        var type = ProtoOptionCodec.BuiltInOptionsType(kind);
        ProtoField? field = null;
        foreach (var part in name.Split('.'))
        {
            field = type?.Fields.Find(known => known.Name == part);
            type = field?.Message;
        }

        return field;
    }

    private void RequireDistinct(IEnumerable<ProtoElement> elements)
    {
        var names = new HashSet<string>();
        foreach (var element in elements)
        {
            var note = element is ProtoEnumValue ? ". An enum value belongs to the scope around its enum" : "";
            Require(names.Add(element.Name), element, "is defined twice" + note);
        }
    }

    private void Require(bool holds, ProtoElement element, string problem)
    {
        if (!holds)
            throw Invalid(element, problem);
    }

    private SchemaException Invalid(ProtoElement element, string problem) =>
        tokens.Error(element.Position, $"{element.Name} {problem}");

    /// <summary>
    /// An open enum accepts numbers that it does not declare. Enums are closed in proto2, and otherwise open by
    /// default.
    /// </summary>
    private static bool IsOpen(ProtoEnum type) =>
        type.File!.Syntax != "proto2" && (type.Feature("enum_type") ?? type.File.Feature("enum_type")) != "CLOSED";

    private static bool IsValidValue(ProtoField field, ProtoValue value) =>
        field.Kind switch
        {
            "string" or "bytes" => value.Kind == ProtoValueKind.String,
            _ when value.Kind != ProtoValueKind.Word || field.Message is not null => false,
            "bool" => value.Text is "true" or "false",
            "enum" => field.Enum!.Values.Exists(known => known.Name == value.Text),
            "float" or "double" => value.Text.TrimStart('-') is "inf" or "nan"
                || ProtoTokenizer.ParseInteger(value.Text) is not null
                || double.TryParse(value.Text, CultureInfo.InvariantCulture, out _),
            _ => ProtoTokenizer.ParseInteger(value.Text) is { } number && ProtobufEncoder.IsInRange(field.Kind, number),
        };
}
