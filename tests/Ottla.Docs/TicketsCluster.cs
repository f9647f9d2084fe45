using System.Text.Json.Nodes;

namespace Ottla.Docs;

/// <summary>The cluster about which the page of tickets is, since its reader has one already.</summary>
internal static class TicketsCluster
{
    public const string Page = "tickets.md";

    private const string Server = "--bootstrap-server 127.0.0.1:9092";
    private const string AcceptsToday = "--config message.timestamp.after.max.ms=86400000";

    public static async Task Start(Reader reader)
    {
        await reader.Starts("ottla start");
        await reader.Does($"ottla topics {Server} --create --topic orders {AcceptsToday}");
        await reader.Does($"ottla topics {Server} --create --topic test {AcceptsToday}");
        await reader.Does(
            $"ottla topics {Server} --create --topic customers --partitions 3 --config cleanup.policy=compact --config max.compaction.lag.ms=86400000"
        );

        await reader.Does($"ottla topics {Server} --create --topic sessions");
        await reader.Does($"ottla topics {Server} --delete --topic sessions");

        var today = new DateTimeOffset(DateTime.UtcNow.Date, TimeSpan.Zero);
        string[] lines =
        [
            Line("orders", "c16", """{"id":4710,"email":"c16@example.com"}""", today.AddDays(-1).AddHours(13.5)),
            Line("orders", "c17", "not JSON", today),
            Line("orders", "c18", """{"id":4711,"email":"c18@example.com"}""", today.AddHours(14.5)),
            // Its hour is the page's, if midnight passes during the test.
            Line("orders", "c19", """{"id":4712,"email":"c19@example.com"}""", today.AddHours(13.5)),
            Line("customers", "c17", "Paris", DateTimeOffset.UtcNow),
            Line("customers", "c18", "Lyon", DateTimeOffset.UtcNow),
        ];
        await File.WriteAllLinesAsync(Path.Combine(reader.Folder, "start.jsonl"), lines);
        await reader.Does($"ottla records import {Server} --file start.jsonl --execute");
        await reader.Does(
            $"ottla consumer-groups {Server} --group billing --reset-offsets --topic orders --to-offset 1 --execute"
        );
    }

    private static string Line(string topic, string key, string value, DateTimeOffset time) =>
        new JsonObject
        {
            ["topic"] = topic,
            ["key"] = key,
            ["value"] = value,
            ["timestamp"] = time.ToUnixTimeMilliseconds(),
        }.ToJsonString();
}
