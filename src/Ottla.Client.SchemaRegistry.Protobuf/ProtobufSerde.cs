using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Writes and reads a message class that protoc has generated, and registers its file and the files that it imports.
/// </summary>
/// <remarks>
/// A record of another message type is an error, unless <see cref="SchemaSerdeOptions.AcceptedTypeNames"/> has its
/// name.
/// </remarks>
public sealed class ProtobufSerde<T>(SchemaRegistryClient registry, SchemaSerdeOptions? options = null)
    : SchemaRegistrySerde<T>(registry, SchemaFormat.Protobuf, options)
    where T : IMessage<T>, new()
{
    /// <summary>Every registry knows the files in these folders.</summary>
    private static readonly string[] BuiltInFolders = ["google/protobuf/", "google/type/", "confluent/"];

    private static readonly MessageParser<T> Parser = new(() => new T());
    private static readonly MessageDescriptor Message = new T().Descriptor;
    private static readonly LocalSchema Local = new(Message.FullName, TextOf(Message.File));

    private protected override IEnumerable<string> OwnTypeNames => [Message.FullName];

    private protected override LocalSchema SchemaOf(T value) => Local;

    private protected override Task<RegistrySchema> BuildRegistrySchema(LocalSchema local) =>
        Resolve(Message.File, Options.References.ToDictionary(reference => reference.Name));

    private protected override async Task<Action<T, IBufferWriter<byte>>> CreateWriter(
        LocalSchema local,
        SubjectVersion? latest
    )
    {
        // Each record starts with the position of its message type in the .proto file. When writing with the subject's
        // latest version, that position must come from the registered file, whose order may differ.
        var registered = latest is null
            ? null
            : await Registry.GetSchema(new(latest.Id), asDescriptor: true).ConfigureAwait(false);
        var file = ParseFile(registered?.Text ?? local.Text);
        var indexes = MessageIndexes.Of(Message, file);
        return (value, destination) =>
        {
            destination.Write(indexes);
            value.WriteTo(destination);
        };
    }

    private protected override async Task<SchemaReader<T>> CreateReader(SchemaKey key, RegistrySchema writerSchema)
    {
        var registered = await Registry.GetSchema(key, asDescriptor: true).ConfigureAwait(false);
        var types = new MessageTypes(ParseFile(registered.Text), TypeNames);
        return new(payload => types.NameOf(payload.Span), Read);

        T Read(ReadOnlyMemory<byte> payload)
        {
            var name = types.NameOf(payload.Span);
            if (!TypeNames.Contains(name))
                throw OtherTypeError(name);
            return Parser.ParseFrom(MessageIndexes.Skip(payload.Span));
        }
    }

    private static FileDescriptorProto ParseFile(string base64)
    {
        try
        {
            return FileDescriptorProto.Parser.ParseFrom(Convert.FromBase64String(base64));
        }
        catch (Exception invalid) when (invalid is FormatException or InvalidProtocolBufferException)
        {
            throw new FormatException("The registry has not returned the schema as a Protobuf descriptor.", invalid);
        }
    }

    /// <summary>Returns the file's descriptor in Base64, which a registry accepts in place of .proto text.</summary>
    private static string TextOf(FileDescriptor file) =>
        MessageIndexes.WithMapEntriesLast(file).ToByteString().ToBase64();

    private static bool IsBuiltIn(FileDescriptor file) =>
        BuiltInFolders.Any(folder => file.Name.StartsWith(folder, StringComparison.Ordinal));

    /// <summary>
    /// Returns the file as a schema with references. Each import is registered or looked up first, under its path as
    /// the subject.
    /// </summary>
    /// <param name="known">The imports that have been resolved, by their paths.</param>
    private async Task<RegistrySchema> Resolve(FileDescriptor file, Dictionary<string, SchemaReference> known)
    {
        // A built-in file needs no reference, unless the application has listed one for it.
        var imports = file.Dependencies.Where(import => !IsBuiltIn(import) || known.ContainsKey(import.Name)).ToList();
        foreach (var import in imports)
        {
            if (known.ContainsKey(import.Name))
                continue;
            var schema = await Resolve(import, known).ConfigureAwait(false);
            if (Options.AutoRegisterSchemas)
                await Registry.RegisterAsync(import.Name, schema, Options.NormalizeSchemas).ConfigureAwait(false);
            // A reference needs the version number, which registering does not return.
            var found = await Registry.LookupAsync(import.Name, schema, Options.NormalizeSchemas).ConfigureAwait(false);
            known[import.Name] = new SchemaReference(import.Name, import.Name, found.Version);
        }

        var references = imports.ConvertAll(import => known[import.Name]);
        return new RegistrySchema(SchemaFormat.Protobuf, TextOf(file)) { References = references };
    }
}
