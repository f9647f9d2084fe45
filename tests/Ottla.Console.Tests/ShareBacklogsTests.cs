using Ottla.Console.Groups;

namespace Ottla.Console.Tests;

public sealed class ShareBacklogsTests
{
    [Fact]
    public void Counts_are_added_over_the_brokers_whatever_the_group_is_called()
    {
        const string labels = """{group="a\",topic=\"b\\n",topic="jobs",partition="3"}""";
        string[] pages =
        [
            $"# HELP ottla_sharegroup_lag Records.\nottla_sharegroup_lag{labels} 7\nottla_sharegroup_records_in_flight{labels} 0\n"
                + $"ottla_sharegroup_oldest_open_record_age_seconds{labels} 1.5\n",
            $"ottla_sharegroup_records_in_flight{labels} 4\nottla_sharegroup_dead_letters_total 9\n",
        ];
        var samples = pages.SelectMany(ShareBacklogReader.Parse).ToList();
        Assert.All(samples, sample => Assert.Equal("""a",topic="b\n""", sample.Group));
        Assert.Equal(
            [new QueueRow("jobs", 3, StartOffset: null, Lag: 7, InFlight: 4, Delayed: 0, OldestAgeMs: 1_500)],
            ShareBacklogReader.BuildRows(samples)
        );
    }
}
