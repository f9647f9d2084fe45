using System.Globalization;
using Ottla.Bench.Brokers;
using Ottla.Bench.Comparing;
using Ottla.TestSupport.Processes;

namespace Ottla.Bench.Cores;

/// <summary>
/// `cores` measures the rate on an emulated machine. `pauses` measures the share of the garbage collector's pauses on
/// the real one, which the emulator cannot show.
/// </summary>
internal static class CoreBenchmarks
{
    /// <summary>The emulator's slowdown grows with the cores, and each one needs several clients.</summary>
    private const int CoresMax = 64;

    private const int CoresPerReplicaFetcher = 4;

    private static readonly TimeSpan _warmUpPass = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _measuredTime = TimeSpan.FromSeconds(15);

    /// <summary>
    /// In the warm-up, many threads share few cores, so Ottla sees stalled writes and treats their logs as slow for up to
    /// this time. In emulated time, that would outlast the measurement.
    /// </summary>
    private static readonly TimeSpan _slowLogHoldDown = TimeSpan.FromSeconds(10);

    private static string Usage =>
        "usage, on Linux: cores OTTLA|KAFKA_HOME CORES [WORKLOAD...], or pauses OTTLA [WORKLOAD...]\n"
        + $"CORES is from 1 to {CoresMax}. The workloads are {string.Join(", ", CoreWorkloads.All.Keys)}.";

    /// <summary>Returns the exit status.</summary>
    public static async Task<int> Run(string[] arguments)
    {
        if (arguments is ["pauses", var ottla, .. var names] && File.Exists(ottla) && AreWorkloads(names))
        {
            foreach (var name in OrAll(names))
                await MeasurePauses(Path.GetFullPath(ottla), name);
            return 0;
        }

        if (arguments is ["cores", var program, var count, .. var works] && AreWorkloads(works))
        {
            var isProgram = File.Exists(program) || File.Exists($"{program}/bin/kafka-server-start.sh");
            var isCount =
                int.TryParse(count, CultureInfo.InvariantCulture, out var cores) && cores is > 0 and <= CoresMax;
            if (isProgram && isCount)
            {
                foreach (var name in OrAll(works))
                    await MeasureRate(Path.GetFullPath(program), cores, name);
                return 0;
            }
        }

        await Console.Error.WriteLineAsync(Usage);
        return 2;
    }

    private static bool AreWorkloads(string[] names) => names.All(CoreWorkloads.All.ContainsKey);

    private static string[] OrAll(string[] names) => names.Length > 0 ? names : [.. CoreWorkloads.All.Keys];

    private static async Task MeasureRate(string program, int cores, string name)
    {
        var ottla = File.Exists(program) ? program : null;
        List<(string, string)> configs = [("num.replica.fetchers", $"{Math.Max(1, cores / CoresPerReplicaFetcher)}")];
        if (ottla is null)
        {
            NodeProcess.KafkaHome = program;
            configs.AddRange(("num.network.threads", $"{cores}"), ("num.io.threads", $"{cores}"));
            configs.Add(("group.coordinator.threads", $"{cores}"));
        }

        using var machine = new EmulatedMachine(cores);
        await machine.Compile();
        await using var cluster = new MeasuredCluster { Variables = machine.Variables };
        await using var load = await StartAndWarmUp(cluster, ottla, CoreWorkloads.All[name], configs);
        if (ottla is not null)
            await Task.Delay(_slowLogHoldDown);

        machine.SlowDown();
        load.Start();
        await load.Observe(_measuredTime / 3);
        var workBefore = machine.Work;
        var (responses, elapsed) = await load.Observe(_measuredTime);
        var emulated = elapsed / machine.Slowdown;
        var busyCores = (machine.Work - workBefore) / emulated / cluster.Count;
        BrokerUnderLoad.Print($"{name}: {responses / emulated.TotalSeconds:N0} requests/s, {busyCores:F1} busy cores");
    }

    private static async Task MeasurePauses(string ottla, string name)
    {
        await using var cluster = new MeasuredCluster { ServesMetrics = true };
        await using var load = await StartAndWarmUp(cluster, ottla, CoreWorkloads.All[name], configs: []);
        load.Start();
        var before = await CollectorTotals.Read(cluster);
        var (responses, _) = await load.Observe(_measuredTime);
        var used = await CollectorTotals.Read(cluster) - before;
        var share = used.PauseSeconds / used.CpuSeconds;
        var bytes = used.AllocatedBytes / responses;
        BrokerUnderLoad.Print($"{name}: pauses are {share:P2} of the CPU time, with {bytes:N0} bytes per request");
    }

    private static async Task<SaturatingLoad> StartAndWarmUp(
        MeasuredCluster cluster,
        string? ottla,
        CoreWorkload workload,
        List<(string, string)> configs
    )
    {
        var tls = workload.UsesTls ? new SelfSignedTls() : null;
        await cluster.Start(ottla, workload.Brokers, [.. configs, .. tls?.BrokerConfigs ?? []]);
        var topic = new LoadedTopic(cluster.Servers.Split(','), workload.Partitions, tls?.ClientSecurity);
        await topic.Create();
        List<ClientStep> clients = [];
        while (clients.Count < workload.Clients)
            clients.Add(await workload.Connect(topic, clients.Count));

        var load = new SaturatingLoad(clients, connections: topic);
        load.Start();
        await WarmUp.WhileLoaded(cluster, () => load.Observe(_warmUpPass));
        await load.Stop();
        return load;
    }
}
