using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Log;
using Ottla.Log.Directories;
using Ottla.Log.Handles;
using Ottla.Log.Retention;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;

namespace Ottla.Bench;

/// <summary>
/// Measures the CPU time of a scrubber's pass over 1 GiB on the real disk, for several sizes of batches.
/// </summary>
internal static class ScrubCost
{
    private const long LogBytes = 1 << 30;
    private const int BytesPerAppend = 128 << 10;
    private const int Passes = 3;

    public static void Run()
    {
        var files = new OsFileSystem();
        var time = TimeProvider.System;
        var root = Path.Combine(Path.GetTempPath(), $"ottla-bench-{Environment.ProcessId}");
        foreach (var valueBytes in (int[])[100, 1_000, 16_000])
        {
            files.CreateDirectory(root);
            var context = new LogContext(
                files,
                time,
                new FileCache(files, 16),
                NullLogger.Instance,
                new FileDeletions(files, time)
            );
            var directories = new LogDirectories(context, new(), [(root, new Uuid(7, 200))], root, new Random(1), _ =>
            { });
            directories.Load(_ => LogSettings.Default);
            var (hosted, _) = directories.GetOrCreate(new("scrubbed", 0), new Uuid(7, 201), LogSettings.Default);
            Fill(hosted!.Log, valueBytes);
            var seconds = Enumerable
                .Range(0, Passes)
                .Select(_ => CpuSecondsOfPass(hosted))
                .Order()
                .ElementAt(Passes / 2);
            Invariant.That(directories.DamageMonitor.RecentEvents.Length == 0);
            System.Console.Out.WriteLine($"Batches with {valueBytes:N0} bytes of values: {seconds:0.00} CPU s/GiB");
            directories.Close(BrokerEpoch.None);
            files.DeleteDirectory(root);
        }
    }

    private static void Fill(PartitionLog log, int valueBytes)
    {
        using var builder = new BatchBuilder(new BatchOptions());
        builder.Append(1, NullableBytes.Null, new byte[valueBytes]);
        var batch = builder.Build().ToArray();
        Invariant.That(BatchHeader.TryRead(batch, out var header));
        var copies = Enumerable.Range(0, BytesPerAppend / batch.Length).Select(_ => batch.ToArray()).ToArray();
        while (log.SizeInBytes < LogBytes)
            log.Append(Array.ConvertAll(copies, copy => new PendingBatch(copy, header)), new LeaderEpoch(0));
        log.Flush();
    }

    private static double CpuSecondsOfPass(HostedLog hosted)
    {
        var before = Environment.CpuUsage.TotalTime;
        using var pass = new ScrubPass([ScrubTarget.Whole(hosted)], hosted.Directory, fromDisk: true);
        pass.VerifyWithinBudget(long.MaxValue);
        Invariant.That(pass.BytesRead >= LogBytes);
        return (Environment.CpuUsage.TotalTime - before).TotalSeconds;
    }
}
