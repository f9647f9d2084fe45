using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Log.Tests.Directories;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using static Ottla.Log.Tests.Scrubbing.DamageFixture;

namespace Ottla.Log.Tests.Scrubbing;

public sealed class LostFileTests
{
    private const string EpochFile = $"{Folder}/leader-epoch-checkpoint";

    private readonly DamageFixture _replica = new();

    [Theory]
    [InlineData(0, true)]
    [InlineData(0, false)]
    [InlineData(10, true)]
    [InlineData(10, false)]
    public void A_missing_segment_neither_moves_the_start_nor_is_skipped_also_after_further_restarts(
        int baseOffset,
        bool isClean
    )
    {
        _replica.Restart(isClean, () => _replica.DeleteSegment(baseOffset));
        foreach (var isNextClean in (bool[])[false, true, true])
        {
            Assert.Equal((0, 20), (_replica.Log.LogStartOffset.Value, _replica.Log.LogEndOffset.Value));
            Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(baseOffset + 4));
            Assert.Equal(ErrorCode.None, _replica.ErrorAt(baseOffset + 5));
            _replica.Restart(isNextClean);
        }

        _replica.AssertHeals();
    }

    [Fact]
    public void An_empty_segment_gets_the_index_files_that_a_power_loss_has_dropped()
    {
        string[] indexes = [PathOf(20, ".index"), PathOf(20, ".timeindex")];
        _replica.Log.Roll();
        _replica.Disk.TryFlushVolume("/");
        _replica.Restart(isClean: true, () => Array.ForEach(indexes, path => _replica.Disk.DeleteFile(path)));

        _replica.Log.AppendOne(Batches.At(Batches.Time + 20, "value 20"));

        Assert.All(indexes, path => Assert.True(_replica.Disk.FileExists(path)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_shortened_segment_is_noticed_by_its_first_use(bool isClean)
    {
        _replica.Restart(isClean, () =>
            _replica.Change(PathOf(10), file => file.SetLength(2 * _replica.Donor[10].Length))
        );
        Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(12));
        _replica.Scrub();
        Assert.Equal([(12, 15)], _replica.Damage);
        _replica.AssertHeals();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_start_is_kept_if_its_file_is_deleted_together_with_the_first_segment(bool isClean)
    {
        _replica.Restart(isClean, () =>
        {
            _replica.Disk.DeleteFile(StartFile(0));
            _replica.DeleteSegment(0);
        });
        Assert.Equal(0, _replica.Log.LogStartOffset.Value);
        Assert.True(_replica.Disk.FileExists(StartFile(0)));
        _replica.AssertHeals();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Known_damage_outlasts_the_loss_of_the_start_file(bool isClean)
    {
        _replica.DamageOneBatch();
        _replica.Scrub();
        _replica.Restart(isClean, () => _replica.Disk.DeleteFile(StartFile(0)));
        Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(11));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_loss_of_the_start_file_revives_nothing_that_retention_has_deleted(bool isClean)
    {
        _replica.Log.Configure(_replica.Log.Settings with { RetentionBytes = 1 });
        _replica.Log.ApplyRetention(new(10));
        _replica.Node.Advance(100_000);
        _replica.Directories.Tick();
        _replica.Disk.TryFlushVolume("/");
        _replica.Restart(isClean, () => _replica.Disk.DeleteFile(StartFile(10)));
        Assert.Equal(10, _replica.Log.LogStartOffset.Value);
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void The_start_is_kept_if_the_segment_list_is_deleted_too(bool isClean, bool keepsEpochs)
    {
        _replica.Restart(isClean, () =>
        {
            DeleteRegister(0);
            _replica.DeleteSegment(0);
            if (!keepsEpochs)
                _replica.Disk.DeleteFile(EpochFile);
        });
        _replica.Restart(isClean: false);
        Assert.Equal(0, _replica.Log.LogStartOffset.Value);
        Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(0));

        // Without epochs, a repair needs both replicas in the ISR, which this fixture lacks.
        if (keepsEpochs)
            _replica.AssertHeals();
    }

    [Fact]
    public void Without_a_segment_list_only_the_records_that_retention_has_kept_are_missing()
    {
        _replica.Log.Configure(_replica.Log.Settings with { RetentionBytes = 1 });
        _replica.Log.ApplyRetention(new(10));
        _replica.Disk.TryFlushVolume("/");
        _replica.Restart(isClean: false, () =>
        {
            DeleteRegister(10);
            _replica.DeleteSegment(10);
        });
        Assert.Equal([(10, 15)], _replica.Damage);
    }

    [Fact]
    public void A_log_that_was_restarted_at_a_later_offset_lacks_nothing()
    {
        _replica.Log.TruncateFullyAndStartAt(new(100));
        _replica.Restart(isClean: false, () => _replica.Disk.DeleteFile(EpochFile));
        Assert.Equal(100, _replica.Log.LogStartOffset.Value);
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    [Fact]
    public void A_crash_at_any_step_of_a_restart_at_a_later_offset_is_not_reported_as_damage()
    {
        var isInterrupted = true;
        for (var callsBeforeCrash = 0; isInterrupted; callsBeforeCrash++)
        {
            var replica = new DamageFixture();
            var callsLeft = callsBeforeCrash;
            replica.Node.Before = _ => ObjectDisposedException.ThrowIf(callsLeft-- <= 0, replica);
            var crash = Record.Exception(() => replica.Log.TruncateFullyAndStartAt(new(100)));
            isInterrupted = crash is ObjectDisposedException;
            Assert.True(isInterrupted || crash is null, $"{crash}");
            replica.Node.Before = null;
            replica.Disk.TryFlushVolume("/");

            replica.Restart(isClean: false);

            Assert.Empty(replica.Directories.DamageMonitor.RecentEvents);
            Assert.Equal(replica.Log.LogEndOffset.Value < 20, replica.Hosted.LostEnd is not null);
            replica.AssertStaysHealthy();
        }
    }

    [Fact]
    public void The_loss_of_all_segments_is_reported_as_damage()
    {
        _replica.Restart(isClean: false, () => Array.ForEach([0L, 5L, 10L, 15L], _replica.DeleteSegment));
        var found = Assert.Single(_replica.Directories.DamageMonitor.RecentEvents);
        Assert.Contains("offsets 0 to 19 are missing at the end of its log", found.Summary);
    }

    [Fact]
    public void A_log_without_any_evidence_of_its_start_lacks_all_earlier_offsets()
    {
        const long start = 5_000_000_000;
        _replica.Log.TruncateFullyAndStartAt(new(start));
        _replica.Restart(isClean: false, () =>
        {
            DeleteRegister(start);
            _replica.Disk.DeleteFile(EpochFile);
        });
        _replica.Restart(isClean: true);
        _replica.Scrub();
        Assert.Equal([(0, start)], _replica.Damage);
        Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(start - 1));
    }

    [Fact]
    public void A_lost_end_is_known_before_the_registration_and_is_remembered()
    {
        _replica.Directories.Close(DirectoriesFixture.Epoch);
        _replica.Change(PathOf(15), file => file.SetLength(_replica.Donor[15].Length));
        Assert.Equal(BrokerEpoch.None, _replica.Node.Build().EpochAtCleanStop);
        _replica.Start();
        _replica.Restart(isClean: true);
        _replica.Restart(isClean: false);
        Assert.Equal("offsets 16 to 19 are missing at the end of its log", _replica.Hosted.LostEnd?.Description);
    }

    [Fact]
    public void A_lost_abort_marker_stops_read_committed_at_its_transaction()
    {
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(5));
        Assert.Equal(ErrorCode.None, _replica.ErrorAt(2, readsCommitted: true));
        Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(3, readsCommitted: true));
        Assert.Equal(ErrorCode.None, _replica.ErrorAt(3));
        _replica.AssertHeals();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_deleted_transaction_index_is_rebuilt_at_startup(bool isClean)
    {
        _replica.Restart(isClean, () => _replica.Disk.DeleteFile(PathOf(5, ".txnindex")));
        Assert.Single(_replica.Log.AbortedTransactions(Offset.Zero, new(20)));
    }

    [Fact]
    public void A_sole_replica_reports_missing_offsets_once_and_serves_the_rest()
    {
        _replica.HasOtherReplicas = false;
        _replica.Restart(isClean: true, () => Array.ForEach([0L, 10L], _replica.DeleteSegment));
        _replica.AcceptDataLoss();
        Assert.Equal([5, 7, 8, 9, 15, 16, 17, 18, 19], _replica.Log.Records().Select(record => record.Offset));
        Assert.Collection(
            _replica.Directories.DamageMonitor.RecentEvents.Where(damageEvent =>
                damageEvent.Kind == DamageEventKind.Lost
            ),
            first => Assert.StartsWith("weather-0 has lost records: offsets 0 to 4 are missing", first.Summary),
            second => Assert.StartsWith("weather-0 has lost records: no replica has offsets 10 to 14", second.Summary)
        );
        _replica.AssertStaysHealthy();
    }

    [Fact]
    public void A_folder_copied_from_another_replica_is_checked_against_its_own_segment_list()
    {
        var other = new DamageFixture();
        other.Restart(isClean: true, () => other.DeleteSegment(10));
        other.AcceptDataLoss();
        other.Directories.Close(DirectoriesFixture.Epoch);
        _replica.Restart(isClean: true, () =>
        {
            _replica.Disk.DeleteDirectory(Folder);
            _replica.Disk.CreateDirectory(Folder);
            foreach (var path in other.Disk.List(Folder).Select(file => $"{Folder}/{file.Name}"))
                _replica.Disk.Replace(path, other.Disk.ReadAll(path, int.MaxValue));
        });
        _replica.Scrub();
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    [Fact]
    public void A_truncation_below_the_checkpointed_high_watermark_is_no_lost_end_after_a_crash()
    {
        _replica.Hosted.LowerHighWatermark(new(12));
        _replica.Log.TruncateTo(new(12));
        _replica.Restart(isClean: false);
        Assert.Null(_replica.Hosted.LostEnd);
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void A_directory_from_before_the_last_run_has_a_lost_end_that_outlasts_a_crash(
        int laterRuns,
        bool isOutdated
    )
    {
        _replica.Directories.Close(DirectoriesFixture.Epoch);
        var directories = _replica.Node.Build();
        directories.DamageMonitor.HasOtherReplicas = _ => true;
        directories.MarkOutdatedDirectories(_ => new(DirectoriesFixture.Epoch.Value + laterRuns));
        directories.Load(_ => _replica.Node.Settings);
        _replica.Restart(isClean: false);
        Assert.Equal(isOutdated, _replica.Hosted.LostEnd is { IsKnown: false });
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    [Fact]
    public void Segments_that_Kafka_has_deleted_are_not_damage()
    {
        _replica.Restart(isClean: false, () =>
        {
            _replica.Disk.DeleteFile(
                $"{MetadataFolder}/{_replica.Node.Names(MetadataFolder).Single(name => name.EndsWith(".deleted"))}"
            );
            _replica.DeleteSegment(0);
            _replica.Disk.Replace(EpochFile, "0\n1\n0 5\n"u8);
        });
        _replica.Restart(isClean: false);
        _replica.Scrub();
        Assert.Equal(5, _replica.Log.LogStartOffset.Value);
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    [Fact]
    public void Segments_that_retention_deleted_just_before_a_kill_are_not_damage()
    {
        _replica.Log.Configure(_replica.Log.Settings with { RetentionBytes = 1 });
        _replica.Log.ApplyRetention(new(10));
        _replica.Start();
        Assert.Equal(10, _replica.Log.LogStartOffset.Value);
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    [Fact]
    public void A_folder_that_is_deleted_while_the_broker_runs_is_restored()
    {
        _replica.Disk.DeleteDirectory(Folder);
        _replica.Scrub();
        _replica.AssertHeals();
        _replica.Restart(isClean: false);
        Assert.Equal(DirectoriesFixture.Topic, _replica.Log.TopicId);
        Assert.Equal(_replica.Values, _replica.Log.Values());
    }

    [Theory]
    [InlineData(".log")]
    [InlineData(".index")]
    [InlineData(".timeindex")]
    public void A_deleted_file_of_the_active_segment_is_written_again_by_a_graceful_stop(string suffix)
    {
        _replica.Disk.DeleteFile(PathOf(15, suffix));
        _replica.Log.AppendOne(Batches.At(Batches.Time + 20, "value 20"));
        _replica.Restart(isClean: true);
        Assert.Empty(_replica.Node.Failures);
        Assert.Equal([.. _replica.Values, "value 20"], _replica.Log.Values());
    }

    [Fact]
    public void A_stored_segment_list_of_version_1_is_read()
    {
        var file = SegmentListFile.Parse(
            Convert.FromBase64String(
                "AQEBAwAAAAAAAAAFAAAAAAAAAAoAAAAAAAAAAQAAAAUAAAAAAAAACgAAAAAAAACQ"
                    + "AQAAIgAAAGMAAAAAAAAAAQAAAAYAAAAAAAAACgAAAAAAAABQAAAAkAEAAAFSJdKa"
            )
        )!;
        Assert.True(file.HasGaps);
        Assert.Equal(new UnindexedAbortRange(3, 5, 10), file.UnindexedAbortRange);
        var segment = Assert.Single(file.Segments);
        Assert.Equal(
            (5, new SegmentEnd(10, 400), 34),
            (segment.BaseOffset, segment.End, segment.TransactionIndexBytes)
        );
        Assert.Equal(99UL, segment.Digest.Value);
        Assert.Equal([new DamagedRange(6, 10, 80, 400, DamageKind.Missing)], segment.Damage);
    }

    private static string StartFile(long start) => $"{Folder}/{SegmentListStore.StartFileName(start)}";

    private void DeleteRegister(long start)
    {
        _replica.Disk.DeleteFile(StartFile(start));
        _replica.Disk.DeleteFile($"{Folder}/{SegmentListFile.Name}");
    }
}
