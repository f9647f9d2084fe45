using System.Runtime.InteropServices;
using Ottla.Chaos;
using Ottla.Chaos.ExternalClients;
using Ottla.Chaos.Nodes;
using Ottla.Chaos.Runs;
using Ottla.Runtime.Platform;

// The main thread only waits. The clients and checkers run on the pool's only thread.
if (!ThreadPool.SetMinThreads(1, 1) || !ThreadPool.SetMaxThreads(1, 1))
    throw new InvalidOperationException("the pool must have one thread");
if (ChaosOptions.Read(args) is not { } options)
{
    Console.Error.WriteLine(ChaosOptions.Usage);
    return 2;
}

var program = Path.GetFullPath(options.Program ?? Path.Combine(AppContext.BaseDirectory, "ottla.dll"));
var kafkaScript = options.KafkaHome is null ? null : new KafkaProcesses(options.KafkaHome).ScriptOf("start");
string?[] needed = [program, kafkaScript, options.PreviousProgram];
if (needed.FirstOrDefault(file => file is not null && !File.Exists(file)) is { } missing)
{
    Console.Error.WriteLine($"There is no {missing}.");
    return 2;
}

LibrdkafkaClient.UsePackagedLibrary();
var directory = Directory.CreateTempSubdirectory("ottla-chaos-").FullName;

// A socket poller would run continuations on threads outside the pool.
using var transport = new OsTransport(polls: false);
var environment = new ChaosEnvironment(transport, options.Seed) { HasKafka4Protocols = !options.IsForKafka3 };
using var cluster = new ChaosCluster(environment, directory, options, NodeProgram.Ottla(program));
var run = new Run(environment, cluster, options);
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
var hang = Watchdog.Wait(
    Task.Run(run.Execute),
    environment.Ended,
    static () => Task.Run(static () => { }),
    TimeSpan.FromMinutes(1)
);
if (hang is not null)
    cluster.End().Wait(TimeSpan.FromSeconds(5));
var finding = environment.Violation ?? hang;

var isFound = finding is not null;
foreach (
    var line in isFound
        ? [.. environment.Last, "", "What was done to the nodes at last:", .. environment.Faults.TakeLast(20)]
        : run.Summaries
)
    Console.Out.WriteLine($"  {line}");
Console.Out.WriteLine(
    $"{run.Summaries.Count} rounds and {run.Faults} faults in {environment.Now.TotalMinutes:0.0} minutes: {finding ?? "nothing found"}"
);
if (hang is not null && hang != finding)
    Console.Out.WriteLine($"In addition, {hang}.");
if (isFound || options.IsToKeep)
    Console.Out.WriteLine($"Logs and data of the nodes are in {directory}");
else
    Directory.Delete(directory, recursive: true);
return isFound ? 1 : 0;

// The first signal abandons the current round and prints the summary. The second ends the program.
void Stop(PosixSignalContext signal)
{
    signal.Cancel = !environment.Ended.IsCompleted;
    environment.Stop();
}
