namespace Ottla.Client.SchemaRegistry;

/// <summary>How a serializer names the subject of a schema.</summary>
public enum SubjectNameStrategy
{
    /// <summary><c>TOPIC-key</c> or <c>TOPIC-value</c>.</summary>
    Topic,

    /// <summary>The full name of the Avro record or Protobuf message, or the title of the JSON schema.</summary>
    Record,

    /// <summary>The topic, a hyphen, and the name that <see cref="Record"/> uses.</summary>
    TopicRecord,
}

/// <summary>How a serializer finds the schema ID that it writes, and which types a deserializer reads.</summary>
public sealed class SchemaSerdeOptions
{
    /// <summary>How the subject is named. The default is by the topic.</summary>
    /// <remarks>With any other strategy, a JSON deserializer also compares the titles of the schemas.</remarks>
    public SubjectNameStrategy SubjectNameStrategy { get; init; }

    /// <summary>
    /// Whether a new schema is registered. With false, it must be in its subject already. The default is true.
    /// </summary>
    public bool AutoRegisterSchemas { get; init; } = true;

    /// <summary>
    /// Writes with the subject's latest version, which is looked up every five minutes. Nothing is registered.
    /// </summary>
    public bool UseLatestVersion { get; init; }

    /// <summary>Whether the registry normalizes the schema before it compares it with the registered ones.</summary>
    public bool NormalizeSchemas { get; init; }

    /// <summary>
    /// Registered schemas that the schema uses. A Protobuf import that is not listed has its path as its subject.
    /// </summary>
    public IReadOnlyList<SchemaReference> References { get; init; } = [];

    /// <summary>
    /// Other types whose records are read as this one, such as its name before it was renamed. Each is the full name of
    /// an Avro record or Protobuf message, or the title of a JSON schema.
    /// </summary>
    public IReadOnlyList<string> AcceptedTypeNames { get; init; } = [];
}
