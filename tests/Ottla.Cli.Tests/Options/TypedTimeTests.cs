using Ottla.Cli.Options;

namespace Ottla.Cli.Tests.Options;

public sealed class TypedTimeTests
{
    private static readonly DateTimeOffset _now = new(2026, 1, 31, 23, 30, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("2026-01-02", "2026-01-02 00:00:00.000")]
    [InlineData("2026-01-02+01:00", "2026-01-01 23:00:00.000")]
    [InlineData("2026-01-02T14:00", "2026-01-02 14:00:00.000")]
    [InlineData("2026-01-02 14:00:05,25 -0230", "2026-01-02 16:30:05.250")]
    [InlineData("2026-01-02 14:00:05.250 UTC", "2026-01-02 14:00:05.250")]
    [InlineData("14:00Z", "2026-01-31 14:00:00.000")]
    [InlineData("00:10+01:00", "2026-01-31 23:10:00.000")]
    [InlineData("yesterday 14:00+01:00", "2026-01-31 13:00:00.000")]
    [InlineData("yesterday", "2026-01-30 00:00:00.000")]
    [InlineData("2h", "2026-01-31 21:30:00.000")]
    [InlineData("1w1d 30m ago", "2026-01-23 23:00:00.000")]
    [InlineData("1769860800123", "2026-01-31 12:00:00.123")]
    public void A_time_is_read_in_its_zone_and_printed_in_UTC(string text, string expected) =>
        Assert.Equal($"{expected} UTC", TypedTime.Format(TypedTime.Parse(text, _now)!.Value));

    [Theory]
    [InlineData("")]
    [InlineData("Z")]
    [InlineData("2")]
    [InlineData("2M")]
    [InlineData("1.5h")]
    [InlineData("1769860800")]
    [InlineData("01/02/2026")]
    [InlineData("2026-02-30")]
    [InlineData("25:00")]
    [InlineData("14:00 CET")]
    [InlineData("1969-12-31")]
    [InlineData("999999999w")]
    public void An_invalid_or_ambiguous_time_is_refused(string text) => Assert.Null(TypedTime.Parse(text, _now));
}
