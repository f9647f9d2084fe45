using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Directories;

/// <summary>What a directory in a log directory is for.</summary>
public enum DirectoryKind
{
    /// <summary>`topic-0`: the partition's log.</summary>
    Current,

    /// <summary>`topic-0.ID-future`: a future replica, which will replace the log in another log directory.</summary>
    Future,

    /// <summary>`topic-0.ID-delete`: waits to be removed.</summary>
    Deleted,

    /// <summary>
    /// `topic-0.ID-stray`: the metadata has no such replica. It is kept until an operator removes it.
    /// </summary>
    Stray,
}

/// <summary>The name of a partition's directory.</summary>
/// <remarks>
/// A long topic name is truncated to keep the name within 255 bytes. For kinds other than
/// <see cref="DirectoryKind.Current"/>, the topic may therefore be only a prefix (<see cref="IsCut"/>);
/// `partition.metadata` identifies it.
/// </remarks>
public readonly record struct DirectoryName(TopicPartition Partition, DirectoryKind Kind)
{
    /// <summary>What file systems allow (NAME_MAX). Topics are ASCII, so bytes are characters.</summary>
    public const int NameBytesMax = 255;

    private const string FutureSuffix = "-future";
    private const string DeletedSuffix = "-delete";
    private const string StraySuffix = "-stray";
    private const int IdLength = 32;

    /// <summary>Whether the topic may be longer than the name shows.</summary>
    public bool IsCut { get; private init; }

    public static string Current(TopicPartition partition) => partition.ToString();

    /// <summary>
    /// Formats a directory name. Kinds other than the current one include a random id that makes the name unique.
    /// </summary>
    public static string Format(TopicPartition partition, DirectoryKind kind, Random random)
    {
        if (kind == DirectoryKind.Current)
            return Current(partition);
        Span<byte> id = stackalloc byte[IdLength / 2];
        random.NextBytes(id);
        var tail = string.Create(
            CultureInfo.InvariantCulture,
            $"-{partition.Partition}.{Convert.ToHexStringLower(id)}{Suffix(kind)}"
        );
        return partition.Topic[..Math.Min(partition.Topic.Length, NameBytesMax - tail.Length)] + tail;
    }

    /// <summary>
    /// Parses a name. Returns false if it is not that of a partition directory, such as `lost+found`.
    /// </summary>
    public static bool TryParse(string name, [NotNullWhen(true)] out DirectoryName? parsed)
    {
        parsed = null;
        var kind = KindOf(name);
        var topicAndPartition = name;
        if (kind != DirectoryKind.Current)
        {
            // The name is `topic-partition.ID-suffix`. The topic can contain periods and hyphens, so the search starts
            // at the end.
            var dot = name.LastIndexOf('.');
            var idLength = name.Length - dot - 1 - Suffix(kind).Length;
            if (dot <= 0 || idLength <= 0)
                return false;
            topicAndPartition = name[..dot];
        }

        var dash = topicAndPartition.LastIndexOf('-');
        if (dash <= 0 || name.Contains(' ', StringComparison.Ordinal))
            return false;
        var partitionDigits = topicAndPartition.AsSpan(dash + 1);
        if (!int.TryParse(partitionDigits, NumberStyles.None, CultureInfo.InvariantCulture, out var partition))
            return false;
        var isCut = kind != DirectoryKind.Current && name.Length == NameBytesMax;
        parsed = new DirectoryName(new TopicPartition(topicAndPartition[..dash], partition), kind) { IsCut = isCut };
        return true;
    }

    private static DirectoryKind KindOf(string name)
    {
        if (name.EndsWith(DeletedSuffix, StringComparison.Ordinal))
            return DirectoryKind.Deleted;
        if (name.EndsWith(FutureSuffix, StringComparison.Ordinal))
            return DirectoryKind.Future;
        if (name.EndsWith(StraySuffix, StringComparison.Ordinal))
            return DirectoryKind.Stray;

        return DirectoryKind.Current;
    }

    private static string Suffix(DirectoryKind kind) =>
        kind switch
        {
            DirectoryKind.Deleted => DeletedSuffix,
            DirectoryKind.Future => FutureSuffix,
            DirectoryKind.Stray => StraySuffix,
            _ => "",
        };
}
