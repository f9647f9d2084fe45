using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Ottla.Broker.History;
using Ottla.Configuration.Settings;
using Ottla.Coordination;
using Ottla.Coordination.Groups;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.History;

public sealed class HistoryRecorderTests
{
    [Fact]
    public async Task A_burst_of_first_commits_is_written_without_a_delay_and_each_is_kept_once()
    {
        const int Count = 5_500;
        var disk = new MemoryFileSystem();
        disk.CreateDirectory("/d");
        var time = new FakeTimeProvider();
        Exception? fault = null;
        var host = new BrokerHost(disk, null!, time, new Random(1), NullLoggerFactory.Instance, error => fault = error);
        var store = new HistoryStore(broker: 1, "/d", new HistorySettings(), host);
        var recorder = new HistoryRecorder(store, time, host.Fault);
        var caller = new Caller("app", "/127.0.0.1", ApiVersion: 8);

        for (var partition = 0; partition < Count; partition++)
            recorder.Add(new OffsetJump("billing", new("orders", partition), default, From: null, To: 7, caller));

        // The clock stands still, so the delayed write never begins.
        await TestWait.Until(() => disk.List("/d").Any(file => file.Name.Contains("jumps") && file.Length > 1_000));
        await recorder.Stop();

        var frames = store.Read(store.Jumps, fromMs: 0, recorder.NowMs, gaps: []).Reverse();
        var partitions = frames.SelectMany(frame => frame.Jumps).Select(jump => jump.Partition);
        Assert.Equal(Enumerable.Range(0, Count), partitions);
        Assert.Null(fault);
    }
}
