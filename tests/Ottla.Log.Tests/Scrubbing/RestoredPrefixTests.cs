using Ottla.Log.Retention;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests.Scrubbing;

/// <summary>A replica that copies the first offsets back after its retention was raised.</summary>
public sealed class RestoredPrefixTests
{
    private readonly DamageFixture _replica = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restart_continues_the_copy_and_reports_no_damage(bool isClean)
    {
        var log = _replica.Log;
        LogRetention.DeleteOldest(log.State, 2, areInRemoteStorage: false);
        new LogStartOffsetRepair(_replica.Hosted, log.State).RestorePrefix(Offset.Zero, Offset.Zero, log.Settings);
        _replica.Directories.WriteCheckpoints();

        _replica.Restart(isClean);
        _replica.Scrub();

        Assert.Equal(0, _replica.Directories.DamageMonitor.CountOf(DamageEventKind.Found));
        Assert.Equal([(0, 10)], _replica.Damage);
        Assert.True(_replica.Log.Integrity.HasDamagedSegments);
        Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(0));
        using (var repair = _replica.BeginRepair())
        {
            Assert.True(repair.AppendFromDonor(_replica.RecordsFrom(0, sharesHistory: true)));
            Assert.Equal(RepairOutcome.Repaired, repair.Finish("broker 2", _replica.Directories.Cleaner));
        }

        _replica.AssertHeals();
    }
}
