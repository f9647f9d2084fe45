using System.Diagnostics;
using System.Text;
using Ottla.Bench.Brokers;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Processes;
using Ottla.TestSupport.Tools;

namespace Ottla.Bench;

/// <summary>
/// `records OTTLA`: `ottla records` against pipelines of kcat, as whole processes. It checks the result of each run.
/// </summary>
internal sealed class RecordsSpeed(string program, AdminClient admin)
{
    private const int Partitions = 12;
    private const int RecordBytes = 1_024;
    private const int RecordCount = 2 << 20;
    private const int Rounds = 3;

    private static readonly string _server = BackupSpeed.Server;
    private static readonly string _kcat = $"kcat -C -b {_server} -t orders -e -q";
    private static readonly ClientOptions _client = new() { BootstrapServers = BootstrapServers.Parse(_server) };
    private static readonly NetworkPlatform _platform = new(new OsTransport(), TimeProvider.System, new Random(1));

    public static Task Run(string program) => BackupSpeed.WithNode(program, async (_, _) =>
        {
            using var admin = new AdminClient(_client, _platform);
            var benchmark = new RecordsSpeed(program, admin);
            await benchmark.Fill();
            await benchmark.CompareAll();
        });

    /// <summary>An order of <see cref="RecordBytes"/>. The field that is searched for follows its items.</summary>
    private static byte[] Order(int number, Random random)
    {
        var json = new StringBuilder($$"""{"id":{{number}},"status":"paid","items":[""");
        while (json.Length < RecordBytes - 150)
            json.Append(
                $$"""{"sku":"SKU-{{random.Next()}}","name":"Article {{random.Next(10_000)}}","quantity":{{random.Next(9)}},"price":{{random.Next(500)}}.99},"""
            );
        json.Length--;
        json.Append($$"""],"customer":{"email":"user{{number}}@example.com"},"note":"{{new string('n', 150)}}""");
        return Encoding.UTF8.GetBytes(json.ToString(0, RecordBytes - 2) + "\"}");
    }

    private static async Task<double> Measure(string command, Func<ToolRun, Task<bool>> isCorrect)
    {
        await ChildProcess.Run("sync");
        var clock = Stopwatch.StartNew();
        var run = await ToolProcess.Run(["bash", "-o", "pipefail", "-c", command], input: "");
        var seconds = clock.Elapsed.TotalSeconds;
        if (run.Status != 0 || !await isCorrect(run))
            throw new InvalidOperationException($"{command} has a wrong result:\n{run.Out}{run.Error}");
        return seconds;
    }

    private static async Task Compare(string what, string ottla, string peer, Func<string, Task<double>> measure)
    {
        var (ottlaSeconds, peerSeconds) = (double.MaxValue, double.MaxValue);
        for (var round = 0; round < Rounds; round++)
        {
            ottlaSeconds = Math.Min(ottlaSeconds, await measure(ottla));
            peerSeconds = Math.Min(peerSeconds, await measure(peer));
        }

        BrokerUnderLoad.Print(
            $"{what}, best of {Rounds}: ottla {ottlaSeconds:F2} s, kcat {peerSeconds:F2} s, ratio {peerSeconds / ottlaSeconds:F1}"
        );
    }

    private static Task<double> MeasureSearch(string command) =>
        Measure(command, run => Task.FromResult(run.Lines.Count(line => line.Contains("\"id\":4711,")) == 1));

    private async Task Fill()
    {
        await Create("orders");
        var random = new Random(1);
        // The batch size is librdkafka's default.
        var options = new ProducerOptions { BatchSizeBytes = 1_000_000 };
        await using var producer = new Producer(_client, options, _platform);
        for (var number = 0; number < RecordCount; number++)
            _ = await producer.Enqueue(
                new ProducerRecord("orders")
                {
                    Key = Encoding.UTF8.GetBytes($"{number}"),
                    Value = Order(number, random),
                }
            );
        await producer.Flush();
        if (await CountRecords("orders") != RecordCount)
            throw new InvalidOperationException("Some records were not written.");
    }

    private async Task CompareAll()
    {
        const string Address = "user4711@example.com";
        var source = $"--bootstrap-server {_server} --topic orders";
        await Compare(
            "Text",
            $"{program} records find {source} --filter {Address}",
            $"{_kcat} | grep -F {Address}",
            MeasureSearch
        );
        await Compare(
            "Field",
            $"{program} records find {source} --filter 'value.customer.email = {Address}'",
            $"{_kcat} | jq -c 'select(.customer.email == \"{Address}\")'",
            MeasureSearch
        );
        await Compare(
            "Copy",
            $"{program} records copy {source} --to-topic copy --execute",
            $"{_kcat} -K: | kcat -P -b {_server} -t copy -K:",
            MeasureCopy
        );
    }

    private async Task<double> MeasureCopy(string command)
    {
        await Create("copy");
        var seconds = await Measure(command, async _ => await CountRecords("copy") == RecordCount);
        (await admin.DeleteTopics(["copy"]))[0].ThrowIfFailed();
        return seconds;
    }

    private async Task Create(string topic) =>
        (await admin.CreateTopics([new(topic) { Partitions = Partitions }]))[0].ThrowIfFailed();

    private async Task<long> CountRecords(string topic)
    {
        var partitions = Enumerable
            .Range(0, Partitions)
            .ToDictionary(index => new TopicPartition(topic, index), _ => -1L);
        var ends = await admin.ListOffsets(partitions);
        return ends.Values.Sum(end => end.Offset.Value);
    }
}
