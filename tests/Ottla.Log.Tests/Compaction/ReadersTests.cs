using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Tests.Compaction;

/// <summary>Tests reads that run while compaction replaces segments.</summary>
public sealed class ReadersTests
{
    /// <summary>
    /// Reads whose results must be the same before and after compaction, which removes offsets 0 to 9.
    /// </summary>
    private static readonly (Func<PartitionLog, object?> Read, object? Expected)[] Readers =
    [
        (
            log =>
                log.ReadToEnd(new(0), 1, atLeastOneBatch: true) is var slice
                    ? (slice.Error, LastOffsetOf(slice) >= 0)
                    : null,
            (ErrorCode.None, true)
        ),
        (
            log =>
                log.ReadToEnd(new(3), 1, atLeastOneBatch: true) is var slice
                    ? (slice.Error, LastOffsetOf(slice) >= 3)
                    : null,
            (ErrorCode.None, true)
        ),
        (
            log =>
                log.ReadToEnd(new(11), 1, atLeastOneBatch: true) is var slice
                    ? (slice.Error, LastOffsetOf(slice))
                    : null,
            (ErrorCode.None, 11L)
        ),
        (
            log =>
                log.Read(new(10), 300, new HighWatermark(new(11)), atLeastOneBatch: true) is var slice
                    ? (slice.Error, LastOffsetOf(slice))
                    : null,
            (ErrorCode.None, 10L)
        ),
        (log => log.OffsetForTimestamp(Batches.Time + 11)!.Value.Offset, new Offset(11)),
        (log => log.MaxTimestampOffset()!.Value.Offset, new Offset(12)),
        (log => log.DeletableSegments(log.LogEndOffset), 0),
    ];

    /// <summary>
    /// Runs a full compaction at each file system call of a read in turn. The read must succeed whether or not the old
    /// files have been deleted yet.
    /// </summary>
    [Fact]
    public void Reads_succeed_when_a_compaction_runs_at_any_point_during_the_read()
    {
        foreach (var (read, expected) in Readers)
        {
            foreach (var delay in (long[])[0, 60_000])
            {
                for (var call = 0; call < 15; call++)
                {
                    AssertReadDuringCompaction(read, expected, call, delay, isWarm: false);
                    AssertReadDuringCompaction(read, expected, call, delay, isWarm: true);
                }
            }
        }
    }

    [Fact]
    public void A_read_that_ends_with_the_last_batch_of_a_compacted_segment_does_not_stop_later_reads()
    {
        // Two batches fill a segment, so the cleaner merges none. It removes offset 1, the last of the first segment.
        var fixture = new CompactionFixture();
        foreach (var key in "abbcd")
            fixture.Append(($"{key}", new string('v', 400)));
        fixture.Clean();
        Assert.Equal([0L, 2, 4], fixture.Log.DescribeSegments().Select(segment => segment.BaseOffset.Value));

        Assert.Equal(0, LastOffsetOf(fixture.Log.ReadToEnd(new(0), 1, atLeastOneBatch: true)));
        var next = fixture.Log.ReadToEnd(new(1), 1, atLeastOneBatch: true);

        Assert.Equal([2L], Batches.Headers(next.Bytes()).Select(header => header.BaseOffset.Value));
    }

    [Fact]
    public void Aborted_transactions_match_the_records_returned_by_the_same_read()
    {
        foreach (var delay in (long[])[0, 60_000])
        {
            for (var call = 0; call < 30; call++)
            {
                var fixture = CreateFixture(delay);
                fixture.AppendBatch(CompactionFixture.Keyed(InTransaction(0), Batches.Time, ("gone", "aborted")));
                fixture.AppendBatch(Batches.Marker(commits: false, 1, 0));
                fixture.AppendBatch(CompactionFixture.Keyed(InTransaction(1), Batches.Time, ("stays", "committed")));
                fixture.AppendBatch(Batches.Marker(commits: true, 1, 0));
                fixture.Roll();
                CompactBeforeCall(fixture, call, ".log");
                var slice = fixture.Log.Read(
                    new(13),
                    1 << 20,
                    new LastStableOffset(fixture.Log.LogEndOffset),
                    true,
                    out var aborted
                );
                fixture.Node.Before = null;
                Assert.Equal(ErrorCode.None, slice.Error);

                // The aborted transaction is listed if and only if the read returns its record.
                var seesRecord = Batches.Headers(slice.Bytes())[0].BaseOffset.Value == 13;
                Assert.Equal(seesRecord ? 1 : 0, aborted.Count);
            }
        }
    }

    [Fact]
    public async Task Readers_see_the_last_record_of_every_key_while_the_log_is_written_and_compacted()
    {
        const int keys = 20,
            writeRounds = 400;
        var fixture = new CompactionFixture();
        fixture.Configure(settings => settings with { SegmentBytes = 2000 });
        fixture.Append([.. Enumerable.Range(0, keys).Select(key => ($"k{key}", (string?)"0"))]);
        var isDone = false;
        var rounds = new int[2];
        var problems = new List<Exception>();
        var readers = rounds
            .Select(
                (_, reader) =>
                    new Thread(() =>
                    {
                        try
                        {
                            while (!Volatile.Read(ref isDone))
                            {
                                var seen = CompactionFixture
                                    .Records(fixture.Log, 1 + 700 * reader)
                                    .Select(record => record.Key)
                                    .Distinct()
                                    .Count();
                                Assert.Equal(keys, seen);
                                Interlocked.Increment(ref rounds[reader]);
                            }
                        }
#pragma warning disable CA1031 // Reported on the test thread.
                        catch (Exception problem)
#pragma warning restore CA1031
                        {
                            lock (problems)
                                problems.Add(problem);
                        }
                    })
            )
            .ToArray();
        foreach (var thread in readers)
            thread.Start();
        // On a busy machine, the writer could otherwise finish before a reader has begun.
        await TestWait.Until(() => !rounds.Contains(0) || problems.Count > 0);
        for (var round = 1; round <= writeRounds; round++)
        {
            fixture.Append(($"k{round % keys}", $"{round}"), ($"k{round * 7 % keys}", $"{round}"));
            if (round % 4 == 0)
                fixture.Clean();
            fixture.Directories.Tick();
        }

        Volatile.Write(ref isDone, true);
        foreach (var thread in readers)
            thread.Join();
        Assert.Empty(problems);
        Assert.All(fixture.Directories.All, directory => Assert.True(directory.IsOnline));
    }

    private static BatchOptions InTransaction(int sequence) =>
        new()
        {
            ProducerId = new(1),
            ProducerEpoch = 0,
            BaseSequence = sequence,
            IsTransactional = true,
        };

    private static void AssertReadDuringCompaction(
        Func<PartitionLog, object?> read,
        object? expected,
        int call,
        long delayMs,
        bool isWarm
    )
    {
        var fixture = CreateFixture(delayMs);
        if (isWarm)
            read(fixture.Log);
        CompactBeforeCall(fixture, call, isWarm ? "" : ".log");
        Assert.Equal(expected, read(fixture.Log));
        fixture.Node.Before = null;
        Assert.True(fixture.Hosted.Directory.IsOnline);
        Assert.Equal(
            ["10", "11", "12"],
            fixture.Records().Where(record => record.Key != "pass").Select(record => record.Value).TakeLast(3)
        );
    }

    /// <summary>Creates a log and reopens it, so that no index is in memory and almost no file is open.</summary>
    private static CompactionFixture CreateFixture(long delayMs)
    {
        var fixture = new CompactionFixture();
        fixture.Configure(settings =>
            settings with
            {
                SegmentBytes = 250,
                IndexIntervalBytes = 0,
                FileDeleteDelayMs = delayMs,
            }
        );
        for (var i = 0; i < 13; i++)
            fixture.AppendBatch(CompactionFixture.Keyed(new BatchOptions(), Batches.Time + i, ($"k{i % 3}", $"{i}")));
        fixture.Roll();
        fixture.Directories.Close(new(17));
        fixture.Start();
        return fixture;
    }

    /// <summary>
    /// Runs compaction just before the given file system call. Calls that open a file are skipped, and
    /// <paramref name="suffix"/> can exclude the first read of the indexes, because files cannot be renamed at those
    /// times.
    /// </summary>
    private static void CompactBeforeCall(CompactionFixture fixture, int call, string suffix)
    {
        var calls = 0;
        fixture.Node.Before = seen =>
        {
            if (
                seen.Operation == FileOperation.Open
                || !seen.Path.EndsWith(suffix, StringComparison.Ordinal)
                || calls++ != call
            )
                return;
            fixture.Node.Before = null;
            for (var pass = 0; pass < 2; pass++)
            {
                fixture.Append(("pass", $"{pass}"));
                fixture.Roll();
                fixture.Clean();
            }

            fixture.Directories.Tick();
        };
    }

    private static long LastOffsetOf(LogSlice slice) => Batches.Headers(slice.Bytes())[^1].LastOffset.Value;
}
