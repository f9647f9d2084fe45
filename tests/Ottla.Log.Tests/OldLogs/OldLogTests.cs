namespace Ottla.Log.Tests.OldLogs;

/// <summary>Several readers of a random, old log must each get what a scan of its files gives.</summary>
public sealed class OldLogTests
{
    private const int SeedCount = 40;
    private const int Steps = 400;
    private const int ReaderCount = 8;
    private const int ChangeOneOf = 12;

    /// <summary>Without the cache checks, only the comparison with the files can find a wrong hint.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Every_reader_gets_what_the_files_hold(bool checksCaches)
    {
        HashSet<LogTrait> traits = [];
        HashSet<ReadOutcome> outcomes = [];
        foreach (var seed in Enumerable.Range(0, SeedCount).Select(number => unchecked(Seeds.First + number)))
        {
            var failure = Record.Exception(() => Play(new Random(seed), checksCaches, traits, outcomes));
            Assert.True(failure is null, $"Seed {seed}: {failure}");
        }

        Assert.Equal(Enum.GetValues<LogTrait>(), traits.Order());
        Assert.Equal(Enum.GetValues<ReadOutcome>().Except([ReadOutcome.Failed]), outcomes.Order());
    }

    private static void Play(Random random, bool checksCaches, HashSet<LogTrait> traits, HashSet<ReadOutcome> outcomes)
    {
        var log = new OldLog(random, checksCaches);
        var readers = Enumerable.Range(0, ReaderCount).Select(_ => new RandomReader(random, log)).ToList();
        traits.UnionWith(log.Files.Traits());
        for (var step = 0; step < Steps; step++)
        {
            if (random.Next(ChangeOneOf) > 0)
            {
                outcomes.Add(readers[random.Next(ReaderCount)].ReadAndCompare());
                continue;
            }

            log.ChangeAtRandom();
            CompareSearchByTime(random, log);
        }
    }

    private static void CompareSearchByTime(Random random, OldLog log)
    {
        var timestampMs = Batches.Time + random.Next(OldLog.TimestampSpreadMs);
        var expected = log.Files.FirstOffsetAtOrAfter(timestampMs, log.Log.LogStartOffset.Value);
        Assert.Equal(expected, log.Log.OffsetForTimestamp(timestampMs)?.Offset.Value);
    }
}
