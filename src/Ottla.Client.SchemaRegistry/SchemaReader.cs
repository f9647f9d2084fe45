namespace Ottla.Client.SchemaRegistry;

/// <summary>Reads the payloads that were written with one registered schema.</summary>
/// <param name="TypeNameOf">Returns the name of a payload's type, or null if the type has none.</param>
/// <param name="Read">Throws a <see cref="FormatException"/> for a payload of another type.</param>
internal sealed record SchemaReader<T>(
    Func<ReadOnlyMemory<byte>, string?> TypeNameOf,
    Func<ReadOnlyMemory<byte>, T> Read
);
