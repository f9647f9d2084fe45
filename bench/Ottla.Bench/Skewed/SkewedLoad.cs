using System.Globalization;
using System.Net;
using Ottla.Bench.Comparing;
using Ottla.Client;
using Ottla.TestSupport;
using Ottla.TestSupport.Processes;

namespace Ottla.Bench.Skewed;

/// <summary>
/// Compares Ottla's typed client with Confluent.Kafka on 100 partitions, of which one takes 90 % of the records, with a
/// round trip of 50 ms to the broker.
/// </summary>
/// <remarks>
/// `dotnet run -c Release --project bench/Ottla.Bench -- skewed PROGRAM`: it starts that `ottla` executable on free
/// ports. The clients take turns, and each runs a producer and a consumer at once.
/// </remarks>
internal static class SkewedLoad
{
    private const int Rounds = 3;

    /// <summary>Records per second. Null sends as fast as the producer accepts them.</summary>
    private static readonly int?[] _rates = [200, 5_000, null];
    private static readonly TimeSpan _oneWayDelay = TimeSpan.FromMilliseconds(25);

    public static async Task Run(string program)
    {
        var directory = Directory.CreateTempSubdirectory("ottla-bench");
        var (port, controllerPort) = (ReservedPort.Next(), ReservedPort.Next());
        using var line = new DelayLine(new IPEndPoint(IPAddress.Loopback, port), _oneWayDelay);
        var configs = new Dictionary<string, string>
        {
            ["process.roles"] = "broker,controller",
            ["node.id"] = "1",
            ["listeners"] = $"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controllerPort}",
            ["advertised.listeners"] = $"PLAINTEXT://{line.Address}",
            ["controller.listener.names"] = "CONTROLLER",
            ["controller.quorum.voters"] = $"1@127.0.0.1:{controllerPort}",
            ["offsets.topic.replication.factor"] = "1",
        };
        try
        {
            await using var node = new NodeProcess(directory.FullName, configs);
            await node.StartOttla([program]);
            await Compare($"{line.Address}");
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static async Task Compare(string server)
    {
        await using var kafka = new KafkaClient(server);
        await Measure(new OttlaClients(kafka), rate: null);
        await Measure(new ConfluentClients(server), rate: null);
        foreach (var rate in _rates)
        {
            List<SkewedResult> ottla = [];
            List<SkewedResult> confluent = [];
            for (var round = 0; round < Rounds; round++)
            {
                ottla.Add(await Measure(new OttlaClients(kafka), rate));
                confluent.Add(await Measure(new ConfluentClients(server), rate));
            }

            Console.WriteLine(rate is null ? "At full speed:" : $"At {rate} records/s:");
            Print("records/s", result => result.RecordsPerSecond);
            Print("99th percentile of the quiet partitions, ms", result => result.QuietP99Ms);

            void Print(string name, Func<SkewedResult, double> figure)
            {
                var (ours, theirs) = (Median(ottla.Select(figure)), Median(confluent.Select(figure)));
                Console.WriteLine(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"  {name}: Ottla.Client {ours:F0}, Confluent.Kafka {theirs:F0}, ratio {ours / theirs:F2}"
                    )
                );
            }
        }

        async Task<SkewedResult> Measure(ISkewedClients clients, int? rate)
        {
            var topic = $"skewed-{Guid.NewGuid():N}";
            await kafka.Admin.CreateTopicAsync(topic, SkewedRun.Partitions);
            var result = await new SkewedRun(rate).Measure(clients, topic);
            await kafka.Admin.DeleteTopicAsync(topic);
            return result;
        }
    }

    private static double Median(IEnumerable<double> values) => values.Order().ElementAt(Rounds / 2);
}
