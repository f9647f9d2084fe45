using Ottla.Schemas.Text;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// The symbols that a file can use: its own, and those of the files that it imports directly or indirectly.
/// </summary>
internal sealed class ProtoSymbols
{
    private readonly Dictionary<string, ProtoElement> _all = [];

    public ProtoSymbols(IEnumerable<ProtoFile> files)
    {
        foreach (var (name, element) in files.SelectMany(file => file.Symbols))
            _all.TryAdd(name, element);
    }

    public IEnumerable<ProtoField> Extensions => _all.Values.OfType<ProtoField>();

    /// <summary>
    /// Finds a symbol, searching from the innermost scope outward: `C` in the scope `a.b` is tried as `a.b.C`, `a.C`
    /// and `C`.
    /// </summary>
    public ProtoElement? Find(string name, string scope, Func<ProtoElement, bool> predicate)
    {
        // A leading dot makes a name fully qualified.
        if (name[0] == '.')
            (name, scope) = (name[1..], "");
        while (true)
        {
            if (_all.TryGetValue(Qualify(scope, name), out var found) && predicate(found))
                return found;
            if (scope.Length == 0)
                return null;
            var lastDot = scope.LastIndexOf('.');
            scope = lastDot < 0 ? "" : scope[..lastDot];
        }
    }

    public static string Qualify(string scope, string name) => scope.Length == 0 ? name : $"{scope}.{name}";
}

/// <summary>Resolves the type names of parsed files, and checks their names and numbers.</summary>
/// <param name="tokens">For the positions of errors.</param>
/// <param name="unknownTypeAdvice">What to do about an unknown type.</param>
internal sealed class ProtoLinker(ProtoTokenizer tokens, string unknownTypeAdvice)
{
    /// <summary>A name is searched once in each enclosing scope, so long names would take quadratic time.</summary>
    private const int FullNameLengthMax = 2_000;

    /// <summary>Bounds the reservations of a type, because each field is compared with each of them.</summary>
    private const int ReservedMax = 5_000;

    /// <exception cref="SchemaException">A file is invalid.</exception>
    public ProtoSymbols Link(List<ProtoFile> files, IEnumerable<ProtoFile> imported)
    {
        foreach (var file in files)
            DeclareSymbols(file, file);
        var symbols = new ProtoSymbols(files.Concat(imported));
        foreach (var file in files)
        {
            foreach (var scope in file.AllMessages.Prepend<ProtoScope>(file))
                LinkScope(file, scope, symbols);
            foreach (var method in file.Services.SelectMany(service => service.Methods))
            {
                Resolve(method.Input.Type, file, symbols);
                Resolve(method.Output.Type, file, symbols);
            }
        }

        return symbols;
    }

    private void DeclareSymbols(ProtoFile file, ProtoScope scope)
    {
        if (scope.FullName.Length > FullNameLengthMax)
            throw tokens.Error(scope.Position, $"the full name has more than {FullNameLengthMax} characters");
        foreach (var element in (ProtoElement[])[.. scope.Messages, .. scope.Enums, .. scope.Extensions])
        {
            element.File = file;
            element.FullName = ProtoSymbols.Qualify(scope.FullName, element.Name);
            if (!file.Symbols.TryAdd(element.FullName, element))
                throw tokens.Error(element.Position, $"{element.FullName} is defined twice");
            if (element is ProtoMessage message)
                DeclareSymbols(file, message);
        }
    }

    /// <summary>
    /// Resolves and validates the fields, extensions and enums that are declared directly in a file or message.
    /// </summary>
    private void LinkScope(ProtoFile file, ProtoScope scope, ProtoSymbols symbols)
    {
        var message = scope as ProtoMessage;
        foreach (var field in scope.Extensions.Concat(message?.Fields ?? []))
        {
            if (field.Extendee is not null)
                Resolve(field.Extendee, scope, symbols);
            CheckFieldNumber(field);
            if (!ProtoField.Scalars.Contains(field.Type.Text))
                Resolve(field.Type, scope, symbols);
            SetEncoding(file, field, isInMapEntry: message is { IsMapEntry: true });
        }

        foreach (var type in scope.Enums)
            CheckEnum(file, type);
        if (message is not null)
            IndexAndCheckFields(message);
    }

    private void CheckFieldNumber(ProtoField field)
    {
        // An extension is a field of another message (its extendee), whose limit then applies.
        var max = field.Extendee?.Target is ProtoMessage extendee ? extendee.ExtensionMax : ProtoField.NumberMax;
        var isReservedByProtobuf = field.Number is >= 19_000 and <= 19_999;
        if (field.Number < 1 || field.Number > max || isReservedByProtobuf)
            throw tokens.Error(
                field.Position,
                $"the number of {field.Name} must be from 1 to {max}, and not from 19000 to 19999"
            );
    }

    /// <summary>
    /// Derives how a field is encoded from the file's syntax and the field's options. In an edition, which is a
    /// successor of proto3, options called features decide. A feature on the field overrides that of the file.
    /// </summary>
    private static void SetEncoding(ProtoFile file, ProtoField field, bool isInMapEntry)
    {
        // A group-encoded ("delimited") message is enclosed in a start tag and an end tag, instead of having a length.
        var canBeDelimited = field.Message is { IsMapEntry: false } && !isInMapEntry;
        field.IsGroupEncoded = field.IsGroup || (canBeDelimited && Feature("message_encoding") == "DELIMITED");

        // With implicit presence, a default value such as 0 is not written, and cannot be told from an unset field.
        var presence = Feature("field_presence") ?? (file.Syntax == "proto3" ? "IMPLICIT" : "EXPLICIT");
        var isPlainField = field is { Label: null, Oneof: null, Extendee: null };
        field.HasImplicitPresence = isInMapEntry || (presence == "IMPLICIT" && isPlainField);

        // The numbers of a packed field share one tag, instead of having a tag each.
        var canBePacked =
            field is { IsRepeated: true, IsNumeric: true } && Feature("repeated_field_encoding") != "EXPANDED";
        var isPackedByDefault = file.Syntax != "proto2";
        var wantsPacking = field.FindOption("packed") is { } packed ? packed.Text == "true" : isPackedByDefault;
        field.IsPacked = canBePacked && wantsPacking;

        string? Feature(string name) => file.IsEdition ? field.Feature(name) ?? file.Feature(name) : null;
    }

    private void IndexAndCheckFields(ProtoMessage message)
    {
        var names = new HashSet<string>();
        foreach (var field in message.Fields)
        {
            if (!names.Add(field.Name))
                throw tokens.Error(field.Position, $"{message.Name} has two fields named {field.Name}");
            if (!message.FieldsByNumber.TryAdd(field.Number, field))
                throw tokens.Error(field.Position, $"{message.Name} has two fields with the number {field.Number}");
            CheckReserved(message.Reserved, field, field.Number);
        }

        var hasKeyAndValue = message.Fields is [{ Number: 1, Name: "key" }, { Number: 2, Name: "value" }];
        if (message.IsMapEntry && !hasKeyAndValue)
            throw tokens.Error(message.Position, "a map entry must have the fields key = 1 and value = 2");
    }

    private void CheckEnum(ProtoFile file, ProtoEnum type)
    {
        if (type.Values.Count == 0)
            throw tokens.Error(type.Position, $"the enum {type.Name} has no value");
        if (file.Syntax == "proto3" && type.Values[0].Number != 0)
            throw tokens.Error(type.Values[0].Position, "the first value of a proto3 enum must be 0");
        var names = new HashSet<string>();
        var numbers = new HashSet<int>();
        var allowsAliases = type.FindOption("allow_alias")?.Text == "true";
        foreach (var value in type.Values)
        {
            if (!names.Add(value.Name))
                throw tokens.Error(value.Position, $"{type.Name} has two values named {value.Name}");
            if (!numbers.Add(value.Number) && !allowsAliases)
                throw tokens.Error(value.Position, $"{type.Name} uses {value.Number} twice without allow_alias");
            CheckReserved(type.Reserved, value, value.Number);
        }
    }

    private void CheckReserved(ProtoReserved reserved, ProtoElement element, int number)
    {
        if (reserved.Names.Count + reserved.Ranges.Count > ReservedMax)
            throw tokens.Error(element.Position, $"the type has more than {ReservedMax} reservations");
        if (
            reserved.Names.Contains(element.Name)
            || reserved.Ranges.Exists(range => range.From <= number && number <= range.To)
        )
            throw tokens.Error(element.Position, $"the name or the number of {element.Name} is reserved");
    }

    private void Resolve(ProtoTypeName type, ProtoScope scope, ProtoSymbols symbols) =>
        type.Target = symbols.Find(type.Text, scope.FullName, found => found is ProtoMessage or ProtoEnum)
            ?? throw tokens.Error(
                type.Position,
                $"unknown type {SchemaException.Excerpt(type.Text)}. {unknownTypeAdvice}"
            );
}
