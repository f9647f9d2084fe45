using System.Text;
using FsCheck.Fluent;
using Ottla.Log.Recovery;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests;

/// <summary>Applies random operation sequences to a log and compares it with an in-memory model.</summary>
public sealed class ModelTests
{
    [Fact]
    public void Any_sequence_of_appends_truncations_deletions_and_crashes_reads_back_as_the_model() =>
        Prop.ForAll(ArbMap.Default.ArbFor<Tuple<byte, ushort>[]>(), script => new ModelRun().Play(script))
            .CheckSeeded(inputs: 300, sizeMax: 120);

    /// <summary>
    /// A last batch with a torn header can look like a compacted batch. Recovery must not accept an offset gap before
    /// it.
    /// </summary>
    [Fact]
    public void A_torn_header_after_an_offset_gap_is_not_mistaken_for_compaction() =>
        Assert.True(
            new ModelRun().Play([
                new(0, 0),
                new(60, 0),
                new(0, 0),
                new(0, 0),
                new(55, 0),
                new(0, 0),
                new(0, 0),
                new(0, 0),
                new(248, 4),
            ])
        );

    /// <summary>After a power loss, the epoch checkpoint refers to records that the log has lost.</summary>
    [Fact]
    public void An_epoch_of_lost_records_does_not_come_back() =>
        Assert.True(
            new ModelRun().Play([
                new(0, 0),
                new(159, 0),
                new(246, 0),
                new(0, 0),
                new(148, 0),
                new(0, 0),
                new(206, 0),
                new(156, 0),
                new(0, 0),
                new(154, 0),
            ])
        );

    [Fact]
    public void Truncating_every_record_also_empties_the_epoch_checkpoint() =>
        Assert.True(
            new ModelRun().Play([
                new(0, 0),
                new(0, 0),
                new(102, 0),
                new(41, 1),
                new(0, 0),
                new(11, 0),
                new(0, 0),
                new(39, 0),
            ])
        );

    [Fact]
    public void An_epoch_checkpoint_that_a_killed_process_wrote_is_flushed_with_its_records() =>
        Assert.True(
            new ModelRun().Play([
                new(0, 643),
                new(15, 0),
                new(10, 0),
                new(0, 1044),
                new(10, 2),
                new(0, 1095),
                new(16, 0),
                new(15, 0),
                new(18, 1209),
            ])
        );

    private sealed record Batch(long BaseOffset, long NextOffset, int Epoch, int Sequence, string[] Values);

    private sealed class ModelRun
    {
        private readonly LogFixture _fixture = new(canCrash: true, handlesMax: 3);
        private readonly List<Batch> _model = [];
        private PartitionLog _log;
        private long _start;
        private long _end;
        private int _epoch;
        private int _sequence;

        /// <summary>
        /// The checkpointed recovery point. It never exceeds the offset that was durable when it was written.
        /// </summary>
        private long _checkpoint;

        public ModelRun()
        {
            _fixture.Settings = LogSettings.Default with
            {
                SegmentBytes = 700,
                IndexIntervalBytes = 90,
                RetentionMs = -1,
            };
            _log = _fixture.Create();

            // The creator of a log is responsible for making it durable.
            _fixture.Disk.TryFlushVolume("/");
        }

        public bool Play(Tuple<byte, ushort>[] script)
        {
            foreach (var (operation, argument) in script)
            {
                Step(operation % 23, argument);
                AssertMatchesModel();
            }

            Restart(clean: true);
            AssertMatchesModel();
            return true;
        }

        private void Step(int operation, int argument)
        {
            switch (operation)
            {
                case < 9:
                    Append(1 + argument % 4, argument);
                    break;
                case 9:
                    _log.Roll();
                    break;
                case 10 when argument % 3 == 2:
                    _log.WriteEpochs();
                    break;
                case 10:
                    _epoch++;
                    break;
                case 11:
                    Truncate(argument);
                    break;
                case 12:
                    DeleteRecords(_start + argument % (_end - _start + 1));
                    break;
                case 13:
                    ApplyRetention(argument % 2000);
                    break;
                case 14:
                    _log.Flush();
                    break;
                case 15:
                    Restart(clean: true);
                    break;
                case 16:
                    Restart(clean: false);
                    break;
                case 17:
                    RestartWithGarbage(argument);
                    break;
                case 18:
                    SimulatePowerLoss(argument);
                    break;
                case 19:
                    AppendAsFollower(1 + argument % 3, argument);
                    break;
                case 20:
                    _checkpoint = _log.RecoveryPoint.Value;
                    break;
                case 21:
                    TruncateFully(_end + argument % 50);
                    break;
                default:
                    _log.Flush(new(_start + argument % (_end - _start + 1)));
                    break;
            }
        }

        private void Append(int batches, int argument)
        {
            var bytes = new List<byte[]>();
            var at = _end;
            for (var i = 0; i < batches; i++)
            {
                var values = Enumerable
                    .Range(0, 1 + (argument + i) % 3)
                    .Select(k => $"{at + k}/{_epoch}" + new string('.', (argument >> 3) % 120))
                    .ToArray();
                bytes.Add(Batches.From(1, 0, _sequence, values));
                _model.Add(new(at, at + values.Length, _epoch, _sequence, values));
                _sequence += values.Length;
                at += values.Length;
            }

            var done = _log.Append(_epoch, [.. bytes]);
            Assert.All(done, batch => Assert.Equal((ErrorCode.None, false), (batch.Error, batch.IsDuplicate)));
            _end = at;
        }

        /// <summary>Appends batches whose offsets and epochs a leader has already assigned.</summary>
        private void AppendAsFollower(int batches, int argument)
        {
            for (var i = 0; i < batches; i++)
            {
                string[] values = [$"{_end}/{_epoch}" + new string('-', (argument >> 2) % 90)];
                var batch = Batches.From(1, 0, _sequence, values);
                Protocol.Batches.BatchHeader.SetBaseOffset(batch, new(_end));
                Protocol.Batches.BatchHeader.SetPartitionLeaderEpoch(batch, new(_epoch));
                PendingBatch[] pending = [Batches.Pending(batch)];
                _log.AppendAsFollower(pending, new(_epoch + 1));
                Assert.Equal(ErrorCode.None, pending[0].Error);
                _model.Add(new(_end, _end + 1, _epoch, _sequence, values));
                _sequence++;
                _end++;
            }
        }

        /// <summary>Simulates a leader whose log starts beyond the end of this log.</summary>
        private void TruncateFully(long offset)
        {
            _log.TruncateFullyAndStartAt(new(offset));
            Assert.Equal(
                (offset, offset, offset),
                (_log.LogStartOffset.Value, _log.LogEndOffset.Value, _log.RecoveryPoint.Value)
            );
            _model.Clear();
            _start = _end = offset;
            _sequence = 0;
            _checkpoint = Math.Min(_checkpoint, offset);
        }

        private void Truncate(int argument)
        {
            var candidates = _model.Select(batch => batch.BaseOffset).Where(at => at >= _start).Append(_end).ToArray();
            var offset = candidates[argument % candidates.Length];
            _log.TruncateTo(new(offset));
            if (offset < _end)
                DropFrom(offset);

            // The log directory rewrites its checkpoint soon after a truncation.
            _checkpoint = Math.Min(_checkpoint, _log.RecoveryPoint.Value);
        }

        private void DropFrom(long offset)
        {
            _end = offset;
            _model.RemoveAll(batch => batch.NextOffset > offset);
            _sequence =
                _model is [.., var last] ? last.Sequence + last.Values.Length
                : _log.ActiveProducers is [var known] ? known.LastSequence + 1
                : 0;
        }

        private void DeleteRecords(long upTo)
        {
            Assert.Equal(ErrorCode.None, _log.DeleteRecords(new(upTo)));
            _start = Math.Max(_start, upTo);
        }

        private void ApplyRetention(int bytes)
        {
            _log.Configure(_fixture.Settings with { RetentionBytes = bytes });
            _log.ApplyRetention(new(_end));
            _log.Configure(_fixture.Settings);
            Assert.InRange(_log.LogStartOffset.Value, _start, _end);
            _start = _log.LogStartOffset.Value;
        }

        private void Restart(bool clean)
        {
            var usesCachedListing = clean && _end % 2 == 0;
            _log.Close(clean);
            if (clean)
                _checkpoint = _end;
            var closed = usesCachedListing ? FolderAtShutdown.Of(_log.State) : null;
            if (closed is not null)
                AssertListingMatchesDisk(closed);
            _log = _fixture.Open(clean, _checkpoint, _start, closed: closed);
            AssertRetryIsDuplicate();
        }

        private void AssertListingMatchesDisk(FolderAtShutdown closed)
        {
            var listed = closed with
            {
                Contents = DirectoryContents.ListAndCleanUp(_fixture.Context, LogFixture.Directory),
            };
            Assert.Equal(Text(listed), Text(closed));
            string Text(FolderAtShutdown folder) =>
                Encoding.ASCII.GetString(FoldersAtShutdownFile.Format(new(1), [new("weather-0", folder)]).Span);
        }

        private void RestartWithGarbage(int argument)
        {
            _log.Close(clean: false);
            var last = _fixture.Files().LastOrDefault(name => name.EndsWith(".log", StringComparison.Ordinal));
            var garbage = Batches.Of(new string('g', argument % 50));
            if (last is not null)
                _fixture.AppendGarbage(last, garbage[..(1 + argument % (garbage.Length - 1))]);
            _log = _fixture.Open(clean: false, _checkpoint, _start);
            AssertRetryIsDuplicate();
        }

        private void SimulatePowerLoss(int argument)
        {
            var recoveryPoint = _log.RecoveryPoint.Value;
            _fixture.Disk.Crash(argument % 3 == 0 ? null : new Random(argument));
            _log = _fixture.Open(clean: false, _checkpoint, _start);
            Assert.InRange(_log.LogEndOffset.Value, recoveryPoint, Math.Max(_end, _start));
            if (_log.LogEndOffset.Value < _end)
                DropFrom(_log.LogEndOffset.Value);
            AssertRetryIsDuplicate();
        }

        /// <summary>
        /// Asserts that a producer's retry of its last batch after a restart is detected as a duplicate.
        /// </summary>
        private void AssertRetryIsDuplicate()
        {
            if (_model is not [.., var last] || last.BaseOffset < _start)
                return;
            var retry = _log.AppendOne(Batches.From(1, 0, last.Sequence, last.Values), _epoch);
            Assert.Equal((true, last.BaseOffset), (retry.IsDuplicate, retry.BaseOffset.Value));
        }

        private void AssertMatchesModel()
        {
            Assert.Equal((_start, _end), (_log.LogStartOffset.Value, _log.LogEndOffset.Value));
            var expected = _model
                .SelectMany(batch => batch.Values.Select((value, i) => (Offset: batch.BaseOffset + i, Value: value)))
                .Where(record => record.Offset >= _start)
                .ToList();
            Assert.Equal(expected, _log.Records());
            Assert.Equal(expected, _log.Records(maxBytes: 1));
            foreach (var batch in _model)
            {
                if (batch.BaseOffset >= _start)
                    Assert.Equal(batch.Epoch, _log.EpochAt(new(batch.BaseOffset)).Value);
            }
        }
    }
}
