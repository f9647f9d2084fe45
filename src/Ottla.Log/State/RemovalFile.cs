using System.Buffers.Binary;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.State;

/// <summary>
/// The file `ottla-removals` in a partition's directory, which records how far compaction has removed tombstones and
/// transaction markers. A follower whose log ends below that offset may have missed one. The format is eight big-endian
/// 64-bit numbers, of which the last four are optional. Kafka ignores the file.
/// </summary>
/// <param name="UpTo">Tombstones and markers below this offset may be missing.</param>
/// <param name="Epoch">
/// The last leader epoch in which any may be missing. This keeps the file correct when offsets are reused after a
/// truncation.
/// </param>
/// <param name="Deferred">
/// The range of delete horizons of the tombstones and markers whose removal was postponed, or null.
/// </param>
internal sealed record RemovalFile(long UpTo, LeaderEpoch Epoch, DeferredRemoval? Deferred)
{
    public const string Name = "ottla-removals";

    /// <summary>A later version may append fields.</summary>
    public const int BytesMax = 4096;

    private const int RequiredFields = 4;
    private const int Fields = 8;
    private const long Absent = -1;

    public static RemovalFile Empty { get; } = new(UpTo: 0, LeaderEpoch.None, Deferred: null);

    public NextRemoval? NextRemoval { get; init; }

    public CompactedCopy? Copy { get; init; }

    /// <summary>Null if the file is too short.</summary>
    public static RemovalFile? Parse(byte[] bytes)
    {
        if (bytes.Length < RequiredFields * sizeof(long))
            return null;
        var upTo = Field(0);
        var epoch = new LeaderEpoch((int)Field(1));
        var firstHorizonMs = Field(2);
        var lastHorizonMs = Field(3);
        var deferred = firstHorizonMs == Absent ? null : new DeferredRemoval(firstHorizonMs, lastHorizonMs);
        var file = new RemovalFile(upTo, epoch, deferred);
        if (bytes.Length < Fields * sizeof(long))
            return file;

        return file with
        {
            NextRemoval = Field(4) == Absent ? null : new(CleanedUpTo: Field(4), HorizonMs: Field(5)),
            Copy = Field(6) == Absent ? null : new(CompleteAt: new(Field(6)), Epoch: new((int)Field(7))),
        };

        long Field(int index) => BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(index * sizeof(long)));
    }

    public byte[] Format()
    {
        long[] fields =
        [
            UpTo,
            Epoch.Value,
            Deferred?.FirstMs ?? Absent,
            Deferred?.LastMs ?? Absent,
            NextRemoval?.CleanedUpTo ?? Absent,
            NextRemoval?.HorizonMs ?? Absent,
            Copy?.CompleteAt.Value ?? Absent,
            Copy?.Epoch.Value ?? Absent,
        ];
        var bytes = new byte[Fields * sizeof(long)];
        for (var i = 0; i < Fields; i++)
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(i * sizeof(long)), fields[i]);
        return bytes;
    }
}
