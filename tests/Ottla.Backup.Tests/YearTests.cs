using Ottla.Backup.Format;
using Ottla.Backup.Storage;
using static Ottla.Backup.Tests.TestCluster;
using static Ottla.Backup.Tests.TestStore;

namespace Ottla.Backup.Tests;

/// <summary>
/// A store that scheduled runs fill for a long time. Many partitions make the manifests large enough for an index.
/// </summary>
[Long]
public sealed class YearTests
{
    private readonly TestStore _store = new();

    [Fact]
    public async Task After_a_year_of_backups_prunes_deletions_and_kills_each_kept_backup_restores_its_day()
    {
        var random = new Random(1);
        await using var cluster = await Start();
        await cluster.Create("wide", 80);
        await cluster.Create("orders");
        var producer = cluster.NewProducer(new());
        Dictionary<string, string> model = [];
        List<string> log = [];
        for (var (day, start) = (0, 0); day < 365; day++)
        {
            _store.Time.Offset += TimeSpan.FromDays(1);
            if (random.Next(120) == 0)
            {
                await cluster.Delete("orders");
                await cluster.Create("orders");
                (producer, log, start) = (cluster.NewProducer(new()), [], 0);
            }

            await cluster.Write("orders", $"a{day} b{day}", producer);
            log.AddRange([$"{log.Count}=a{day}", $"{log.Count + 1}=b{day}"]);
            await cluster.Admin.Groups.AlterOffsets("app", At("orders", log.Count - 1));
            if (random.Next(40) == 0)
                await cluster.Admin.DeleteRecords(At("orders", start = random.Next(start, log.Count)));
            await Run(cluster, isPrune: false, random);
            foreach (var stored in await _store.Objects.ListRunObjects(BackupStore.ManifestsFolder, default))
                model.TryAdd(stored.Id, $"{string.Join(' ', log.Skip(start))} at {log.Count - 1}");
            if (day % 7 == 6)
                await Run(cluster, isPrune: true, random);
        }

        Succeeds(await _store.Manage("--verify"));
        var kept = await _store.Objects.ListRunObjects(BackupStore.ManifestsFolder, default);
        Assert.InRange(kept.Count, 12, 45);
        foreach (var (id, _, _) in kept)
        {
            await _store.Restore(cluster, "--backup", id, "--topics", "orders", "--rename", $"orders={id}");
            Assert.Equal(
                model[id],
                $"{await cluster.Read(id)} at {(await cluster.Admin.Groups.Offsets("app"))[new(id, 0)].Offset}"
            );
        }
    }

    [Fact]
    public async Task Ten_times_the_runs_of_1_kB_need_at_most_15_times_the_space_and_an_index_survives_a_damaged_copy()
    {
        await using var cluster = await Start();
        await cluster.Create("orders", 80);
        List<long> sizes = [];
        for (var run = 0; run < 100; run++)
        {
            await cluster.Write("orders", new string('x', 1_000));
            await _store.BackupInSteps(cluster);
            sizes.Add(await Bytes(StoredFile.Folder) + await Bytes(BackupStore.ManifestsFolder));
        }

        Assert.InRange(sizes[99], 0, Math.Min(15 * sizes[9], 500_000));
        var newest = await _store.Newest();
        Assert.InRange(newest.Files.Count(), 1, 10);
        _store.FlipBit(newest.Index[0].Keys[0], 20);
        Assert.Contains(newest.Index[0].Keys[0], Fails(await _store.Manage("--verify", "--backup", newest.Id)));
        await _store.Restore(cluster, "--backup", newest.Id, "--rename", "orders=copy");
        Assert.Equal(await cluster.Read("orders"), await cluster.Read("copy"));
        await _store.Backup(cluster);
        Succeeds(await _store.Manage("--prune", "--keep", "1"));
        Assert.Equal(2, (await _store.Keys("data/index/")).Count);
        Succeeds(await _store.Manage("--verify"));

        async Task<long> Bytes(string folder) => (await _store.Objects.ListSizes(folder, default)).Values.Sum();
    }

    /// <summary>Every fifth run loses its store at a random request, as if it were killed there.</summary>
    private async Task Run(TestCluster cluster, bool isPrune, Random random)
    {
        _store.Time.Offset += TimeSpan.FromMinutes(10);
        var step = random.Next(5) == 0 ? random.Next(1, 100) : int.MaxValue;
        var objects = new PausedStore(_store.OpenDirectory(), step, () =>
            Task.FromException(new BackupException("killed"))
        );
        using var store = new BackupStore(objects, "", _store.Time);
        var options = new Saving.BackupOptions(null, new(null, _ => cluster.Registry), (_, _) => default, 1 << 20);
        Task run = isPrune
            ? new BackupPruner(store, default).Run(new(Last: 1, Daily: 3, Weekly: 4, Monthly: 12, DeletedDays: 30))
            : new Saving.BackupRun(cluster.Admin, store, options, default).Run(new(random.Next()));
        var failure = await Record.ExceptionAsync(() => run);
        Assert.True(failure is null || (objects.HasPaused && failure is BackupException), $"{failure}");
    }
}
