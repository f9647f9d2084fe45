using Ottla.Console.Http;
using Ottla.Console.Topics;

namespace Ottla.Console.Tests;

public sealed class ConfigUnitsTests
{
    [Theory]
    [InlineData("retention.ms", "7 days", "604800000", "7 days")]
    [InlineData("retention.ms", " 1.5H ", "5400000", "1.5 hours")]
    [InlineData("retention.ms", "3.5000 days", "302400000", "3.5 days")]
    [InlineData("retention.bytes", "0.125 GiB", "134217728", "128 MiB")]
    [InlineData("retention.ms", "unlimited", "-1", "unlimited")]
    [InlineData("flush.ms", "unlimited", "9223372036854775807", "unlimited")]
    [InlineData("log.retention.hours", "2 weeks", "336", "14 days")]
    [InlineData("segment.bytes", "1GiB", "1073741824", "1 GiB")]
    [InlineData("segment.bytes", "1 GB", "1000000000", "about 953.7 MiB")]
    [InlineData("local.retention.ms", "-2", "-2", null)]
    [InlineData("cleanup.policy", "7 days", "7 days", null)]
    public void A_typed_value_is_stored_in_the_unit_of_its_config(
        string name,
        string typed,
        string stored,
        string? shown
    )
    {
        Assert.Equal(stored, ConfigUnits.ToPlain(name, typed));
        Assert.Equal(shown, ConfigUnits.ToReadable(name, stored));
    }

    [Theory]
    [InlineData("retention.ms", "6m")]
    [InlineData("retention.ms", "1 GiB")]
    [InlineData("retention.ms", "1,5 days")]
    [InlineData("retention.ms", "3.650 days")]
    [InlineData("retention.bytes", "10.000MB")]
    [InlineData("retention.ms", "-1 days")]
    [InlineData("retention.ms", "1 day 2 hours")]
    [InlineData("retention.ms", "99999999999999999999999999 days")]
    [InlineData("log.retention.hours", "90 minutes")]
    public void An_ambiguous_or_impossible_value_is_refused(string name, string typed) =>
        Assert.Contains(name, Assert.Throws<RefusedException>(() => ConfigUnits.ToPlain(name, typed)).Message);
}
