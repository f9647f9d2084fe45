using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Encodes and skips the message indexes of Confluent's Protobuf wire format, which come between the schema ID and the
/// message. They are the path to the message type in its file: [1, 0] is the first nested type of the second message.
/// The count and the indexes are written as zigzag varints.
/// </summary>
internal static class MessageIndexes
{
    private const byte ContinuationBit = 0x80;

    /// <summary>Encodes the path to a message type in the file.</summary>
    /// <exception cref="FormatException">The file has no such message type.</exception>
    public static byte[] Of(MessageDescriptor message, FileDescriptorProto file)
    {
        var names = new Stack<string>();
        for (var type = message; type is not null; type = type.ContainingType)
            names.Push(type.Name);
        var indexes = new List<int>();
        var candidates = file.MessageType.ToList();
        foreach (var name in names)
        {
            var index = candidates.FindIndex(candidate => candidate.Name == name);
            if (index < 0)
                throw new FormatException($"The registered schema has no message {message.FullName}.");
            indexes.Add(index);
            candidates = [.. candidates[index].NestedType.Where(nested => !IsMapEntry(nested))];
        }

        // The file's first message is written as an empty path.
        if (indexes is [0])
            indexes.Clear();
        return Encode(indexes);
    }

    public static byte[] Encode(IReadOnlyList<int> indexes)
    {
        using var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes);
        foreach (var number in indexes.Prepend(indexes.Count))
            output.WriteSInt32(number);
        output.Flush();
        return bytes.ToArray();
    }

    /// <summary>
    /// Returns a copy of the file with the map entry types last. For each map field, protoc generates a nested entry
    /// type that the .proto text does not show. With those types last, a path is the same whether a reader counts them
    /// or not.
    /// </summary>
    public static FileDescriptorProto WithMapEntriesLast(FileDescriptor file)
    {
        var copy = file.ToProto();
        var pending = new Stack<DescriptorProto>(copy.MessageType);
        while (pending.TryPop(out var message))
        {
            var ordered = message.NestedType.OrderBy(IsMapEntry).ToList();
            message.NestedType.Clear();
            message.NestedType.AddRange(ordered);
            ordered.ForEach(pending.Push);
        }

        return copy;
    }

    /// <summary>Returns the message that follows the path.</summary>
    public static ReadOnlySpan<byte> Skip(ReadOnlySpan<byte> payload)
    {
        // The count must fit in one byte, which allows deeper nesting than protoc does. An odd zigzag value would be
        // negative.
        if (payload.IsEmpty || payload[0] >= ContinuationBit || payload[0] % 2 != 0)
            throw Invalid();
        var at = 1;
        // Zigzag encoding doubles the count. Skip that many varints. Each ends with a byte that has no continuation
        // bit.
        for (var indexesLeft = payload[0] / 2; indexesLeft > 0; at++)
        {
            if (at == payload.Length)
                throw Invalid();
            if (payload[at] < ContinuationBit)
                indexesLeft--;
        }

        return payload[at..];
    }

    public static bool IsMapEntry(DescriptorProto message) => message.Options?.MapEntry == true;

    private static FormatException Invalid() => new("The message indexes after the schema ID are invalid.");
}
