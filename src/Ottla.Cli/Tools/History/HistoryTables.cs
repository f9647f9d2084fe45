using System.Globalization;
using Ottla.Cli.Formatters;
using Ottla.Diagnosis.History;

namespace Ottla.Cli.Tools.History;

/// <summary>The tables of `ottla history`, which a bundle of `ottla doctor` has too. Sizes are in bytes.</summary>
internal static class HistoryTables
{
    public static Table Changes(IReadOnlyList<BrokerHistory> histories) =>
        Table.Of(
            ["TIME", "RESOURCE", "CHANGE", "PRINCIPAL", "HOST", "CLIENT-ID", "OLD-VALUE", "NEW-VALUE"],
            ChangeRow.ListOf(histories),
            row =>
                [
                    HistoryGaps.FormatTime(row.TimeMs),
                    row.Resource,
                    row.Change,
                    row.Principal,
                    row.Host,
                    row.ClientId,
                    row.OldValue,
                    row.NewValue,
                ]
        );

    public static Table Lags(IReadOnlyList<BrokerHistory> histories) =>
        Table.Of(
            ["TIME", "GROUP", "TOPIC", "LAG"],
            Trends.Merge(histories).SelectMany(sample => sample.Lags, (sample, lag) => (sample.TimeMs, Lag: lag)),
            row =>
                [
                    HistoryGaps.FormatTime(row.TimeMs),
                    row.Lag.Group,
                    row.Lag.Topic,
                    row.Lag.Lag < 0 ? null : $"{row.Lag.Lag}",
                ]
        );

    public static Table Topics(IReadOnlyList<BrokerHistory> histories)
    {
        var gaps = new HistoryGaps(histories);
        return Table.Of(
            [
                "TIME",
                "TOPIC",
                "BYTES",
                "BYTES-ON-DISKS",
                "RECORDS-IN-PER-MIN",
                "BYTES-IN-PER-SEC",
                "BYTES-OUT-PER-SEC",
                "ALL-BROKERS",
            ],
            Trends.Merge(histories).SelectMany(sample => sample.Topics, (sample, use) => (sample.TimeMs, Use: use)),
            row =>
                [
                    HistoryGaps.FormatTime(row.TimeMs),
                    row.Use.Name,
                    $"{row.Use.LeaderBytes}",
                    $"{row.Use.DiskBytes}",
                    Whole(row.Use.RecordsIn * TimeSpan.SecondsPerMinute),
                    Whole(row.Use.BytesIn),
                    Whole(row.Use.BytesOut),
                    gaps.MayLackSample(row.TimeMs) ? "false" : "true",
                ]
        );
    }

    public static Table Disks(IReadOnlyList<BrokerHistory> histories) =>
        Table.Of(
            ["BROKER", "DIRECTORY", "TOTAL-BYTES", "FREE-BYTES", "GROWTH-PER-DAY", "DAYS-UNTIL-FULL"],
            DiskForecast.OfDisks(histories),
            disk =>
                [
                    $"{disk.Broker}",
                    disk.Latest.Path,
                    $"{disk.Latest.TotalBytes}",
                    $"{disk.Latest.FreeBytes}",
                    Whole(disk.GrowthPerDay),
                    disk.DaysUntilFull is { } days ? Whole(Math.Floor(days)) : null,
                ]
        );

    public static Table Prefixes(IReadOnlyList<BrokerHistory> histories) =>
        Table.Of(["PREFIX", "TOPICS", "BYTES-ON-DISKS", "GROWTH-PER-DAY"], DiskForecast.OfPrefixes(histories), prefix =>
            [prefix.Prefix, $"{prefix.Topics}", $"{prefix.Bytes}", Whole(prefix.GrowthPerDay)]
        );

    private static string? Whole(double? value) =>
        value is { } number ? long.CreateSaturating(Math.Round(number)).ToString(CultureInfo.InvariantCulture) : null;
}
