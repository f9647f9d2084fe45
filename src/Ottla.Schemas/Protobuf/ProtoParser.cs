using System.Text;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Protobuf;

/// <summary>Parses the grammar of proto2, proto3 and editions. Names are resolved afterwards, by the linker.</summary>
/// <remarks>
/// protobuf-net.Reflection 3.4 is not used, because it rejects many files that protoc compiles, and deep nesting
/// overflows its stack.
/// </remarks>
/// <param name="tokens">The text.</param>
/// <param name="isPasted">
/// Whether a user pasted the text, rather than registering it. Such text is parsed leniently: it may contain several
/// concatenated files, and proto2 fields need no label.
/// </param>
internal sealed class ProtoParser(ProtoTokenizer tokens, bool isPasted)
{
    private ProtoFile _file = new();

    /// <exception cref="SchemaException">The text is invalid.</exception>
    public List<ProtoFile> Parse()
    {
        List<ProtoFile> files = [_file];
        for (var isFirst = true; tokens.Current.Length > 0; isFirst = false)
        {
            var position = tokens.Position;
            var isSyntax = tokens.Current is "syntax" or "edition";
            var isSecondPackage = tokens.Current == "package" && _file.FullName.Length > 0;
            var startsAnotherFile = (isSyntax && !isFirst) || isSecondPackage;
            if (startsAnotherFile)
            {
                if (!isPasted)
                    throw tokens.Error(
                        position,
                        isSyntax ? $"{tokens.Current} must be the first statement" : "the file has two packages"
                    );
                _file = new ProtoFile { Syntax = _file.Syntax };
                files.Add(_file);
            }

            if (isSyntax)
                ReadSyntax();
            else if (tokens.TryConsume("package"))
            {
                _file.FullName = tokens.ReadDottedName();
                tokens.Expect(";");
            }
            else if (tokens.TryConsume("import"))
                _file.Imports.Add(ReadImport(position));
            else if (tokens.TryConsume("service"))
                _file.Services.Add(ReadService());
            else if (!TryReadMember(_file, depth: 0))
                throw tokens.Unexpected("message, enum, service, import, package or option");
        }

        return files;
    }

    private void ReadSyntax()
    {
        var isEdition = tokens.ReadToken() == "edition";
        tokens.Expect("=");
        var position = tokens.Position;
        _file.Syntax = tokens.ReadString().DecodeUtf8();
        tokens.Expect(";");
        var isSupported = isEdition ? ProtoFile.Editions.ContainsKey(_file.Syntax) : !_file.IsEdition;
        if (!isSupported)
            throw tokens.Error(
                position,
                isEdition ? "the edition must be 2023, 2024 or 2026" : "the syntax must be proto2 or proto3"
            );
    }

    private ProtoImport ReadImport(int position)
    {
        var hasModifier =
            tokens.Current is "public" or "weak" || (tokens.Current == "option" && _file.IsEdition2024OrLater);
        var modifier = hasModifier ? tokens.ReadToken() : null;
        var path = tokens.ReadString().DecodeUtf8();
        tokens.Expect(";");
        return new ProtoImport(path, modifier, position);
    }

    /// <summary>
    /// Parses a member that both a file and a message can contain. Returns false if none starts here.
    /// </summary>
    private bool TryReadMember(ProtoScope scope, int depth)
    {
        // The lookahead rules out `local message = 1;`, which is a field named `message` of the type `local`.
        var mayBeVisibility = _file.IsEdition2024OrLater && (tokens.Current is "export" or "local");
        var hasVisibility =
            mayBeVisibility && (tokens.PeekToken(1) is "message" or "enum") && tokens.PeekToken(2) != "=";
        var visibility = hasVisibility ? tokens.ReadToken() : null;
        if (tokens.TryConsume("message"))
        {
            var message = new ProtoMessage
            {
                Position = tokens.Position,
                Name = tokens.ReadIdentifier(),
                Visibility = visibility,
            };
            scope.Messages.Add(ReadMessageBody(message, depth + 1));
        }
        else if (tokens.TryConsume("enum"))
        {
            scope.Enums.Add(ReadEnum(visibility));
        }
        else if (tokens.TryConsume("extend"))
        {
            var extendee = ReadTypeName();
            // An extend block has no element of its own, so a throwaway oneof receives its options.
            ReadBlock(new ProtoOneof(), () => scope.Extensions.Add(ReadField(scope, depth, extendee: extendee)));
        }
        else
        {
            return TryReadOption(scope);
        }

        return true;
    }

    private ProtoMessage ReadMessageBody(ProtoMessage message, int depth)
    {
        RequireDepth(depth);
        ReadBlock(message, () => ReadMessageMember(message, depth));
        return message;
    }

    private void ReadMessageMember(ProtoMessage message, int depth)
    {
        if (TryReadMember(message, depth))
            return;

        if (tokens.TryConsume("reserved"))
        {
            ReadReserved(message.Reserved, ProtoField.NumberMax);
        }
        else if (tokens.TryConsume("extensions"))
        {
            ReadRanges(message.ExtensionRanges, ProtoField.NumberMax);

            // The options of an extension range are parsed but not kept.
            ReadOptionList();
            tokens.Expect(";");
        }
        else if (tokens.TryConsume("oneof"))
        {
            var oneof = new ProtoOneof { Position = tokens.Position, Name = tokens.ReadIdentifier() };
            message.Oneofs.Add(oneof);
            var fieldCountBefore = message.Fields.Count;
            ReadBlock(oneof, () => message.Fields.Add(ReadField(message, depth, oneof)));
            if (message.Fields.Count == fieldCountBefore)
                throw tokens.Error(oneof.Position, $"the oneof {oneof.Name} has no field");
        }
        else
        {
            message.Fields.Add(ReadField(message, depth));
        }
    }

    /// <summary>Parses a field. For a map or a group, it also adds the implied message type to the scope.</summary>
    private ProtoField ReadField(ProtoScope scope, int depth, ProtoOneof? oneof = null, ProtoTypeName? extendee = null)
    {
        var position = tokens.Position;
        var label = tokens.Current is "optional" or "required" or "repeated" ? tokens.ReadToken() : null;
        var type = ReadTypeName();
        var mapEntry = type.Text == "map" && tokens.Current == "<" ? ReadMapEntry(position) : null;
        ValidateLabel(
            scope,
            position,
            label,
            isMap: mapEntry is not null,
            isInOneof: oneof is not null,
            isExtension: extendee is not null
        );

        var name = tokens.ReadIdentifier();
        if (mapEntry is not null)
        {
            scope.Messages.Add(mapEntry);
            mapEntry.Name = ProtoField.EntryNameOf(name);
            label = "repeated";
            type = new ProtoTypeName(mapEntry.Name, position);
        }

        tokens.Expect("=");
        var number = tokens.ReadInteger();
        var options = ReadOptionList();
        // A group is an old proto2 form that declares a field and its message type at once: `group Item = 1 { ... }`.
        var isGroup = type.Text == "group" && tokens.Current == "{";
        if (isGroup)
        {
            if (_file.Syntax != "proto2")
                throw tokens.Error(position, "only proto2 has groups; use a nested message");
            if (!char.IsAsciiLetterUpper(name[0]))
                throw tokens.Error(position, "the name of a group must start with a capital letter");
            scope.Messages.Add(ReadMessageBody(new ProtoMessage { Position = position, Name = name }, depth + 1));

            // A group's name is that of its type. The field gets the same name in lower case.
            type = new ProtoTypeName(name, position);
            name = name.ToLowerInvariant();
        }
        else
        {
            tokens.Expect(";");
        }

        return new()
        {
            Position = position,
            Label = label,
            Type = type,
            Name = name,
            Oneof = oneof,
            Extendee = extendee,
            Number = number,
            Options = options,
            IsGroup = isGroup,
        };
    }

    /// <summary>
    /// Checks that a field's label (`optional`, `required`, `repeated` or none) is allowed where the field is declared.
    /// </summary>
    private void ValidateLabel(
        ProtoScope scope,
        int position,
        string? label,
        bool isMap,
        bool isInOneof,
        bool isExtension
    )
    {
        if (isMap && (label is not null || isInOneof || isExtension))
            throw tokens.Error(position, "a map cannot have a label, be in a oneof or be an extension");

        if (isInOneof && label is not null)
            throw tokens.Error(position, "a field of a oneof cannot have a label");

        if (label == "required" && _file.Syntax != "proto2")
            throw tokens.Error(position, "only proto2 has required fields");

        if (label is not null || isInOneof || isMap)
            return;

        var needsLabel = _file.Syntax == "proto2" && !isPasted && scope is not ProtoMessage { IsMapEntry: true };
        if (needsLabel)
            throw tokens.Error(
                position,
                "a proto2 field must be optional, required or repeated. For proto3, start the file with syntax = \"proto3\";"
            );
    }

    /// <summary>
    /// Parses the key and value types of a map into an entry message, because Protobuf represents a map as a repeated
    /// field of such entries.
    /// </summary>
    private ProtoMessage ReadMapEntry(int position)
    {
        var entry = new ProtoMessage { Position = position, Options = [new("map_entry", ProtoValue.Word("true"))] };
        tokens.Expect("<");
        var key = ReadTypeName();
        if (!ProtoField.Scalars.Contains(key.Text) || key.Text is "float" or "double" or "bytes")
            throw tokens.Error(key.Position, $"{key.Text} cannot be the key type of a map");
        tokens.Expect(",");
        entry.Fields.Add(
            new()
            {
                Name = "key",
                Number = 1,
                Type = key,
            }
        );
        entry.Fields.Add(
            new()
            {
                Name = "value",
                Number = 2,
                Type = ReadTypeName(),
            }
        );
        tokens.Expect(">");
        return entry;
    }

    private ProtoEnum ReadEnum(string? visibility)
    {
        var type = new ProtoEnum
        {
            Position = tokens.Position,
            Name = tokens.ReadIdentifier(),
            Visibility = visibility,
        };
        ReadBlock(type, () =>
        {
            if (tokens.TryConsume("reserved"))
            {
                ReadReserved(type.Reserved, int.MaxValue);
                return;
            }

            var position = tokens.Position;
            var name = tokens.ReadIdentifier();
            tokens.Expect("=");
            var number = tokens.ReadInteger();
            var options = ReadOptionList();
            tokens.Expect(";");
            type.Values.Add(
                new ProtoEnumValue
                {
                    Position = position,
                    Name = name,
                    Number = number,
                    Options = options,
                }
            );
        });
        return type;
    }

    private ProtoService ReadService()
    {
        var service = new ProtoService { Position = tokens.Position, Name = tokens.ReadIdentifier() };
        ReadBlock(service, () =>
        {
            tokens.Expect("rpc");
            var name = tokens.ReadIdentifier();
            var input = ReadArgument();
            tokens.Expect("returns");
            var method = new ProtoMethod
            {
                Position = service.Position,
                Name = name,
                Input = input,
                Output = ReadArgument(),
            };
            service.Methods.Add(method);
            if (!tokens.TryConsume(";"))
                ReadBlock(method, () => throw tokens.Unexpected("an option"));
        });
        return service;

        (ProtoTypeName, bool) ReadArgument()
        {
            tokens.Expect("(");
            var isStream = tokens.TryConsume("stream");
            var type = ReadTypeName();
            tokens.Expect(")");
            return (type, isStream);
        }
    }

    private void ReadReserved(ProtoReserved reserved, int max)
    {
        var isAtNumber = tokens.Current is ['-' or (>= '0' and <= '9'), ..];
        if (isAtNumber)
        {
            ReadRanges(reserved.Ranges, max);
        }
        else
        {
            do reserved.Names.Add(tokens.IsAtString ? tokens.ReadString().DecodeUtf8() : tokens.ReadIdentifier());
            while (tokens.TryConsume(","));
        }

        tokens.Expect(";");
    }

    private void ReadRanges(List<(int From, int To)> ranges, int max)
    {
        do
        {
            var from = tokens.ReadInteger();
            var to = from;
            if (tokens.TryConsume("to"))
                to = tokens.TryConsume("max") ? max : tokens.ReadInteger();
            ranges.Add((from, to));
        } while (tokens.TryConsume(","));
    }

    /// <summary>
    /// Parses a block in braces. Options are added to the owner, and the callback parses each other member.
    /// </summary>
    private void ReadBlock(ProtoElement owner, Action readMember)
    {
        tokens.Expect("{");
        while (!tokens.TryConsume("}"))
        {
            if (!TryReadOption(owner))
                readMember();
        }
    }

    /// <summary>Parses an option statement or an empty statement. Returns false if neither starts here.</summary>
    private bool TryReadOption(ProtoElement owner)
    {
        if (!tokens.TryConsume("option"))
            return tokens.TryConsume(";");
        owner.Options.Add(ReadOption());
        tokens.Expect(";");
        return true;
    }

    private List<ProtoOption> ReadOptionList()
    {
        List<ProtoOption> options = [];
        if (!tokens.TryConsume("["))
            return options;
        do options.Add(ReadOption());
        while (tokens.TryConsume(","));
        tokens.Expect("]");
        return options;
    }

    /// <summary>Parses `name = value`. A custom option's name is in parentheses, as in `(my.ext).size = 1`.</summary>
    private ProtoOption ReadOption()
    {
        var name = new StringBuilder();
        do
        {
            if (name.Length > 0)
                name.Append('.');
            var isExtension = tokens.TryConsume("(");
            if (isExtension)
            {
                name.Append('(').Append(tokens.ReadDottedName()).Append(')');
                tokens.Expect(")");
            }
            else
            {
                name.Append(tokens.ReadIdentifier());
            }
        } while (tokens.TryConsume("."));
        tokens.Expect("=");
        return new ProtoOption(name.ToString(), ReadValue(depth: 1));
    }

    /// <summary>Parses an option's value: a constant, a list, or a message in Protobuf's text format.</summary>
    private ProtoValue ReadValue(int depth)
    {
        RequireDepth(depth);
        if (tokens.IsAtString)
            return tokens.ReadString();
        if (tokens.Current is "[" or "{" or "<")
            return ReadListOrMessage(depth);
        return ReadNumberOrName();
    }

    private ProtoValue ReadNumberOrName()
    {
        // A plus sign is dropped.
        var sign = tokens.Current is "-" or "+" ? tokens.ReadToken().Trim('+') : "";

        // A number starts with a digit, or with a period as in `.5`. A period alone starts a fully qualified name.
        var isNumber = tokens.Current is [>= '0' and <= '9', ..] or ['.', _, ..];
        var word = isNumber ? tokens.ReadToken() : tokens.ReadDottedName();
        return ProtoValue.Word(sign + word);
    }

    /// <summary>Parses a list, `[1, 2]`, or a message, `{ a: 1 }`. Angle brackets may replace the braces.</summary>
    private ProtoValue ReadListOrMessage(int depth)
    {
        List<ProtoOption> parts = [];
        var close = tokens.ReadToken() switch
        {
            "[" => "]",
            "{" => "}",
            _ => ">",
        };
        var isList = close == "]";
        while (!tokens.TryConsume(close))
        {
            var name = "";
            if (!isList)
                name = tokens.TryConsume("[") ? ReadBracketedName() : tokens.ReadIdentifier();

            // The colon and the separator are optional.
            tokens.TryConsume(":");
            parts.Add(new ProtoOption(name, ReadValue(depth + 1)));
            if (!tokens.TryConsume(","))
                tokens.TryConsume(";");
        }

        return new ProtoValue(isList ? ProtoValueKind.List : ProtoValueKind.Message, Text: "", parts);
    }

    /// <summary>The name of an extension, or the type URL of an Any.</summary>
    private string ReadBracketedName()
    {
        var name = tokens.ReadDottedName();
        if (tokens.TryConsume("/"))
            name += "/" + tokens.ReadDottedName();

        tokens.Expect("]");
        return $"[{name}]";
    }

    private ProtoTypeName ReadTypeName()
    {
        var position = tokens.Position;
        return new(tokens.ReadDottedName(), position);
    }

    private void RequireDepth(int depth)
    {
        if (depth > SchemaLimits.ProtobufDepthMax)
            throw tokens.Error(
                tokens.Position,
                $"the nesting is too deep (more than {SchemaLimits.ProtobufDepthMax} levels)"
            );
    }
}
