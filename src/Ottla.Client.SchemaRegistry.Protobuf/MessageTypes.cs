using Google.Protobuf.Reflection;

namespace Ottla.Client.SchemaRegistry;

/// <summary>Finds a record's message type in a registered file, by the record's <see cref="MessageIndexes"/>.</summary>
/// <remarks>
/// Some serializers count the entry types of map fields among the nested types, and others do not. A nested type behind
/// a map field therefore has two paths. If a path can mean two types, the one that the reader expects is chosen.
/// </remarks>
internal sealed class MessageTypes
{
    private readonly List<(byte[] Path, string FullName)> _expectedFirst;

    public MessageTypes(FileDescriptorProto file, IReadOnlySet<string> expectedNames)
    {
        var prefix = file.Package.Length == 0 ? "" : $"{file.Package}.";
        var types = Walk(file.MessageType, [], prefix, countsMapEntries: true)
            .Concat(Walk(file.MessageType, [], prefix, countsMapEntries: false));
        _expectedFirst = [.. types.OrderByDescending(type => expectedNames.Contains(type.FullName))];
    }

    /// <exception cref="FormatException">The file has no message type at the payload's path.</exception>
    public string NameOf(ReadOnlySpan<byte> payload)
    {
        foreach (var (path, fullName) in _expectedFirst)
        {
            // A path begins with its length, so none is a prefix of another.
            if (payload.StartsWith(path))
                return fullName;
        }

        throw new FormatException("The message indexes after the schema ID name no message of that schema.");
    }

    private static IEnumerable<(byte[] Path, string FullName)> Walk(
        IEnumerable<DescriptorProto> messages,
        int[] parentPath,
        string prefix,
        bool countsMapEntries
    )
    {
        var counted = messages.Where(message => countsMapEntries || !MessageIndexes.IsMapEntry(message));
        foreach (var (index, message) in counted.Index())
        {
            if (MessageIndexes.IsMapEntry(message))
                continue;
            int[] path = [.. parentPath, index];
            var fullName = prefix + message.Name;
            if (path is [0])
                yield return (MessageIndexes.Encode([]), fullName);
            yield return (MessageIndexes.Encode(path), fullName);
            foreach (var nested in Walk(message.NestedType, path, $"{fullName}.", countsMapEntries))
                yield return nested;
        }
    }
}
