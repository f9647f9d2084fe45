using Ottla.Log.Appending;
using Ottla.Log.Importing;
using Ottla.Log.Tests.Compaction;
using Ottla.Log.Tests.Directories;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests.OldLogs;

/// <summary>A random compacted log with every <see cref="LogTrait"/>, which keeps changing as a replica does.</summary>
internal sealed class OldLog
{
    public const int TimestampSpreadMs = 1_000;

    private const int InitialAppends = 60;
    private const int Producers = 3;
    private const int Keys = 25;

    private static readonly long[] _firstOffsets = [0, 0, 1_000, 5_000_000_000, 10_000_000_000_000];
    private static readonly long[] _gaps = [0, 0, 0, 0, 1, 2, 40];
    private static readonly int[] _valueSizes = [1, 10, 10, 100, 400];
    private static readonly int[] _indexIntervals = [0, 200, 4_096];

    private readonly Random _random;
    private readonly CompactionFixture _fixture;

    public OldLog(Random random, bool checksCaches)
    {
        _random = random;
        _fixture = new CompactionFixture(configure: context => context with { ChecksCaches = checksCaches });
        _fixture.Configure(settings =>
            settings with
            {
                SegmentBytes = 2_000,
                IndexIntervalBytes = Pick(_indexIntervals),
            }
        );
        Log.TruncateFullyAndStartAt(new(Pick(_firstOffsets)));
        for (var i = 0; i < InitialAppends; i++)
            Grow();
        _fixture.Hosted.HighWatermark = Log.LogEndOffset;
        Files = Scan();
    }

    public PartitionLog Log => _fixture.Log;

    /// <summary>It is never inside a batch, but it can be inside a gap.</summary>
    public long HighWatermark => _fixture.Hosted.HighWatermark.Value;

    public ScannedLog Files { get; private set; }

    public void ChangeAtRandom()
    {
        switch (_random.Next(16))
        {
            case < 8:
                Grow();
                break;
            case < 11:
                _fixture.Hosted.HighWatermark = new(BoundaryFrom(HighWatermark));
                break;
            case 11:
                Log.TruncateTo(new(BoundaryFrom(HighWatermark)));
                break;
            case 12:
                DeleteSomeRecords();
                break;
            case 13:
                _fixture.Directories.Close(DirectoriesFixture.Epoch);
                _fixture.Start();
                break;
            default:
                // Markers expire meanwhile.
                _fixture.Node.Advance(2 * Log.Settings.DeleteRetentionMs);
                _fixture.Clean();
                break;
        }

        Files = Scan();
    }

    /// <summary>An offset in the log at which a batch begins or ends, or next to such an offset.</summary>
    public long AnyOffset()
    {
        var edges = Files.Batches.SelectMany(batch => new[] { batch.BaseOffset, batch.NextOffset });
        var edge = Pick([Log.LogStartOffset.Value, .. edges]);
        return Math.Clamp(edge + _random.Next(-1, 2), Log.LogStartOffset.Value, Log.LogEndOffset.Value);
    }

    private T Pick<T>(T[] values) => values[_random.Next(values.Length)];

    private ScannedLog Scan() => new(_fixture.Node.Disk, Log.Directory);

    private long BoundaryFrom(long offset)
    {
        var edges = Files.Batches.SelectMany(batch => new[] { batch.BaseOffset, batch.NextOffset });
        return Pick([Log.LogEndOffset.Value, .. edges.Where(edge => edge >= offset)]);
    }

    private void DeleteSomeRecords()
    {
        var upTo = Math.Min(Math.Min(AnyOffset(), AnyOffset()), HighWatermark);
        Log.DeleteRecords(new(upTo));
        Log.ApplyRetention(new(HighWatermark));
    }

    private void Grow()
    {
        // A roll beyond the end leaves a gap at the end of a segment, and two rolls leave an empty segment.
        var offset = Log.LogEndOffset.Value + Pick(_gaps);
        while (_random.Next(6) == 0)
        {
            SegmentRolling.Roll(Log.State, offset);
            offset += Pick(_gaps);
        }

        // No segment can span this gap.
        if (_random.Next(100) == 0)
            offset += 3_000_000_000;

        var batch = CreateBatch();
        BatchHeader.SetBaseOffset(batch, new(offset));
        BatchHeader.SetPartitionLeaderEpoch(batch, new(0));
        PendingBatch[] pending = [Batches.Pending(batch)];
        Log.AppendAsFollower(pending, new(0));
        Assert.Equal(ErrorCode.None, pending[0].Error);
    }

    private byte[] CreateBatch()
    {
        var producer = 1 + _random.Next(Producers);
        var kind = _random.Next(10);
        if (kind < 3 && Log.HasOpenTransaction(new(producer)))
            return Batches.Marker(commits: _random.Next(2) == 0, producer, epoch: 0);
        if (kind == 3)
            return GapBatch.Create(from: 0, to: _random.Next(1, 5), new(0));

        var transactional = new BatchOptions
        {
            ProducerId = new(producer),
            ProducerEpoch = 0,
            BaseSequence = 0,
            IsTransactional = true,
        };
        var records = Enumerable.Range(0, _random.Next(1, 4)).Select(_ => CreateRecord());
        var timestampMs = Batches.Time + _random.Next(TimestampSpreadMs);
        return CompactionFixture.Keyed(kind > 7 ? transactional : new BatchOptions(), timestampMs, [.. records]);
    }

    private (string Key, string? Value) CreateRecord() => ($"k{_random.Next(Keys)}", new('v', Pick(_valueSizes)));
}
