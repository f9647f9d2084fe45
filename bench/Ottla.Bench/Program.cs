using System.Globalization;
using BenchmarkDotNet.Running;
using Ottla.Bench;
using Ottla.Bench.Brokers;
using Ottla.Bench.Comparing;
using Ottla.Bench.Consoles;
using Ottla.Bench.Cores;
using Ottla.Bench.Sizes;
using Ottla.Bench.Skewed;

// dotnet run -c Release --project bench/Ottla.Bench -- --filter '*Crc32C*' --job short --inProcess
static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
if (args is [] or ["--help"])
    Console.WriteLine(Usage.Text);
else if (args is ["transfer", var from, var to])
    await FileTransfer.Run(from, to);
else if (args is ["compare", .. var compared])
    Environment.ExitCode = await Comparison.Run(compared);
else if (args is ["large-node" or "many-brokers", ..])
    Environment.ExitCode = await SizeWorkloads.Run(args);
else if (args is ["cores" or "pauses", ..])
    Environment.ExitCode = await CoreBenchmarks.Run(args);
else if (args is [WriteProbe.Command, var probed, var writes])
    await WriteProbe.Run(probed, Number(writes));
else if (args is ["client", var server, var records])
    await TieredRestart.Run(args, () => ClientLoad.Run(server, Number(records)));
else if (args is ["skewed", var serving])
    await TieredRestart.Run(args, () => SkewedLoad.Run(serving));
else if (args is ["parallel", var broker])
    await ParallelLoad.Run(broker);
else if (args is ["failover", var address, var node, var process])
    await Failover.Run(address, Number(node), Number(process));
else if (args is ["backup", var executable])
    await BackupSpeed.Run(executable);
else if (args is ["records", var searching])
    await RecordsSpeed.Run(searching);
else if (args is ["counts", var counted])
    await ReplicationCounts.Run(counted);
else if (args is ["instructions", var native, var profiles])
    await ReplicationCounts.CountInstructions(native, profiles);
else if (args is ["scrub"])
    ScrubCost.Run();
else if (args is ["backup-growth", var scheduled])
    await BackupGrowth.Run(scheduled);
else if (args is ["balance"])
    BalancePlanning.Run();
else if (args is ["mirror", var mirroring])
    await MirrorLoad.Run(mirroring);
else if (args is ["registry", var program])
    await RegistryLoad.Run(program);
else if (args is ["tiered", var published])
    await TieredRead.Run(published);
else if (args is ["broker", var work, var at, var pid] && Workloads.All.TryGetValue(work, out var run))
    await run(new BrokerUnderLoad(at, Number(pid)));
else if (
    args is ["console", var measurement, var ottla]
    && ConsoleMeasurements.All.TryGetValue(measurement, out var measure)
)
    await measure(ottla);
else
    BenchmarkSwitcher.FromAssembly(typeof(FileTransfer).Assembly).Run(args);
