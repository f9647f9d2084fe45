using System.Text;
using Ottla.Log.Directories;
using Ottla.Log.Tests.Directories;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests.Compaction;

/// <summary>
/// A broker's directories with one compacted log, all of whose closed segments may be compacted at once.
/// </summary>
internal sealed class CompactionFixture
{
    public CompactionFixture(
        int directories = 1,
        bool windowsRules = false,
        Func<LogContext, LogContext>? configure = null
    )
    {
        Node = new DirectoriesFixture(directories, windowsRules: windowsRules)
        {
            Settings = LogSettings.Default with
            {
                Compact = true,
                Delete = false,
                RetentionMs = -1,
                SegmentBytes = 1000,
                IndexIntervalBytes = 100,
                MinCleanableDirtyRatio = 0,
                DeleteRetentionMs = 1000,
                FileDeleteDelayMs = 0,
            },
        };
        Node.Configure = configure ?? Node.Configure;
        Start();
    }

    public DirectoriesFixture Node { get; }

    public LogDirectories Directories { get; private set; } = null!;

    public HostedLog Hosted { get; private set; } = null!;

    public PartitionLog Log => Hosted.Log;

    /// <summary>Loads the directories, as a process restart would.</summary>
    public void Start()
    {
        Directories = Node.Start();
        Hosted = Node.Log(Directories, 0, "/a");
        Hosted.HighWatermark = Log.LogEndOffset;
    }

    public void Configure(Func<LogSettings, LogSettings> change)
    {
        Node.Settings = change(Node.Settings);
        Log.Configure(Node.Settings);
    }

    public PendingBatch Append(params (string Key, string? Value)[] records) =>
        AppendBatch(Keyed(new BatchOptions(), Node.Clock.NowMs, records));

    public PendingBatch AppendBatch(byte[] batch, int epoch = 0)
    {
        PendingBatch[] pending = [Batches.Pending(batch)];
        lock (Hosted.Writer)
            Log.Append(
                pending,
                new LeaderEpoch(epoch),
                pending[0].Header.IsControl ? AppendOrigin.Coordinator : AppendOrigin.Client
            );
        Assert.Equal(ErrorCode.None, pending[0].Error);
        Hosted.HighWatermark = Log.LogEndOffset;
        return pending[0];
    }

    public void Roll()
    {
        lock (Hosted.Writer)
            Log.Roll();
    }

    /// <summary>Compacts until no log is due, and returns the number of compactions.</summary>
    public int Clean()
    {
        var cleaned = 0;
        while (CleanOne())
            cleaned++;
        return cleaned;
    }

    /// <summary>Runs one compaction if a log is due, and returns whether it cleaned the log.</summary>
    public bool CleanOne()
    {
        using var cleaning = Directories.Cleaner.Begin();
        while (cleaning is { IsDone: false })
            cleaning.Step();
        return cleaning is { HasCleaned: true };
    }

    /// <summary>Returns the offset, key and value of each non-control record.</summary>
    public List<(long Offset, string Key, string? Value)> Records() => Records(Log);

    public static List<(long Offset, string Key, string? Value)> Records(PartitionLog log, int maxBytes = 1 << 20)
    {
        var found = new List<(long, string, string?)>();
        foreach (var (header, batch) in BatchesOf(log, maxBytes))
        {
            if (header.IsControl)
                continue;
            using var records = BatchRecords.Open(batch);
            foreach (var record in records)
                found.Add(
                    (
                        record.Offset.Value,
                        Encoding.UTF8.GetString(record.Key.Span),
                        record.Value.IsNull ? null : Encoding.UTF8.GetString(record.Value.Span)
                    )
                );
        }

        return found;
    }

    public List<BatchHeader> Headers() => [.. BatchesOf(Log, 1 << 20).Select(batch => batch.Header)];

    public static List<(BatchHeader Header, byte[] Batch)> BatchesOf(PartitionLog log, int maxBytes)
    {
        var found = new List<(BatchHeader, byte[])>();
        for (var at = log.LogStartOffset; at < log.LogEndOffset; )
        {
            var slice = log.ReadToEnd(at, maxBytes, atLeastOneBatch: true);
            Assert.Equal(ErrorCode.None, slice.Error);
            var reader = new BatchReader(slice.Bytes(), checkCrc: true);
            while (reader.Next())
                found.Add((reader.Header, reader.Current.ToArray()));
            Assert.Equal(BatchesEnd.Whole, reader.End);
            Assert.True(slice.NextOffset > at);
            at = slice.NextOffset;
        }

        return found;
    }

    public static byte[] Keyed(BatchOptions options, long timestampMs, params (string Key, string? Value)[] records)
    {
        using var builder = new BatchBuilder(options);
        foreach (var (key, value) in records)
            builder.Append(
                timestampMs,
                Encoding.UTF8.GetBytes(key),
                value is null ? default : Encoding.UTF8.GetBytes(value)
            );
        return builder.Build().ToArray();
    }
}
