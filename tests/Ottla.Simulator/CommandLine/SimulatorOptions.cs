using System.Globalization;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.Runs;
using Ottla.Simulator.Runs.Changes;
using Ottla.Simulator.Runs.Faults;
using Ottla.Simulator.Runs.Recovery;
using Ottla.Simulator.Runs.Routine;
using Ottla.Simulator.World;

namespace Ottla.Simulator.CommandLine;

/// <summary>The command line of `ottla-sim`.</summary>
internal sealed record SimulatorOptions
{
    public static string Usage =>
        $"""
            Usage: ottla-sim --seeds A..B [options]

              --also A,B        further seeds, which run after the range
              --seconds N       how long each run injects faults (60)
              --nodes N         the size of the cluster (3)
              --minutes N       begins no new run after that
              --jobs N          processes that share the seeds; each uses one core (1)
              --times N         runs each seed N times and compares the trace hashes (1)
              --faults A,B      injects only these kinds of faults; by default, each seed chooses some
              --pace PACE       the clients' pace, Calm or Brisk; by default, one seed in 16 is brisk
              --share-group     adds share consumers and a dead-letter topic to the workload
              --tiered          adds a tiered topic and a faulty object store; some seeds change its configs or lose its metadata
              --health          demotes slow and silent brokers; even seeds have one such fault at a time, and check the reaction
              --second-fault    on five nodes, one broker pauses briefly and another fails; --health must not make the result worse
              --compaction      lets tombstones and markers expire, and compares each replica with a model; even seeds have long outages
              --damage          scrubs all logs every few seconds; even seeds damage files, and check that the replicas heal
              --recovery        on five nodes, an operator cuts the power, deletes and restores files and retires a broker; all must recover
              --routine         on four nodes, an operator restarts brokers, moves partitions and elects leaders; no record may be lost
              --mirror          runs two clusters with a mirror and a promotion, with workloads and faults of its own
              --client          runs the typed client and a hosted consumer under skewed loads, with late responses
              --registry        registers schemas on all nodes, and checks that every node knows what was acknowledged
              --balancer        cordons and uncordons a node with the controller's balancer on; needs --nodes 4 or more
              --plant FAULT     plants a fault in production code, to see whether it is found
              --until-found     each process ends with its first finding
              --shrink          removes the faults that a finding does not depend on
              --without N,N     omits the faults and changes with these numbers
              --loud            prints the whole trace

            Kinds of faults: {string.Join(", ", Enum.GetNames<FaultKind>())}.

            Each finding is printed with the command that replays it. The exit code is 1 after a finding, and 2 for invalid options.
            """;

    public int First { get; init; } = 1;

    public int Last { get; init; } = 1;

    public IReadOnlyList<int> ExtraSeeds { get; init; } = [];

    /// <summary>The step from one seed to the next, which lets several processes share a range.</summary>
    public int SeedStep { get; init; } = 1;

    public int Times { get; init; } = 1;

    public int Jobs { get; init; } = 1;

    public int? Minutes { get; init; }

    public bool StopsAtFirstFailure { get; init; }

    public bool ShouldShrink { get; init; }

    public RunOptions Run { get; init; } = new(0);

    /// <summary>Returns null if the arguments are invalid.</summary>
    public static SimulatorOptions? Parse(IReadOnlyList<string> args)
    {
        var options = new SimulatorOptions();
        for (var at = 0; at < args.Count; at++)
        {
            var isFlag =
                args[at]
                is "--until-found"
                    or "--shrink"
                    or "--share-group"
                    or "--tiered"
                    or "--balancer"
                    or "--mirror"
                    or "--client"
                    or "--registry"
                    or "--health"
                    or "--second-fault"
                    or "--compaction"
                    or "--damage"
                    or "--recovery"
                    or "--routine"
                    or "--loud";
            if (!isFlag && at + 1 == args.Count)
                return null;
            var next = isFlag ? options.With(args[at]) : options.With(args[at], args[++at]);
            if (next is null)
                return null;
            options = next;
        }

        return options.Run is { HasBalancer: true, Nodes: <= Cordoning.ReplicationFactor } ? null : options;
    }

    /// <summary>The arguments of one of several processes.</summary>
    public IEnumerable<string> ArgumentsOfWorker(int job) =>
        [
            "--seeds",
            $"{First + job}..{Last}",
            "--every",
            $"{Jobs}",
            "--times",
            $"{Times}",
            .. Minutes is { } minutes ? ["--minutes", $"{minutes}"] : Array.Empty<string>(),
            .. job == 0 && ExtraSeeds.Count > 0 ? ["--also", string.Join(',', ExtraSeeds)] : Array.Empty<string>(),
            .. StopsAtFirstFailure ? ["--until-found"] : Array.Empty<string>(),
            .. ShouldShrink ? ["--shrink"] : Array.Empty<string>(),
            .. ArgumentsOf(Run),
        ];

    /// <summary>The arguments that replay a run.</summary>
    public static IEnumerable<string> ArgumentsOf(RunOptions run) =>
        [
            "--seconds",
            $"{run.FaultSeconds}",
            "--nodes",
            $"{run.Nodes}",
            .. run.Plant == Plant.None ? Array.Empty<string>() : ["--plant", $"{run.Plant}"],
            .. run.Pace is { } pace ? ["--pace", $"{pace}"] : Array.Empty<string>(),
            .. run.HasShareGroup ? ["--share-group"] : Array.Empty<string>(),
            .. run.IsTiered ? ["--tiered"] : Array.Empty<string>(),
            .. run.Demotes ? ["--health"] : Array.Empty<string>(),
            .. run.HasSecondFault ? ["--second-fault"] : Array.Empty<string>(),
            .. run.ExpiresTombstones ? ["--compaction"] : Array.Empty<string>(),
            .. run.Scrubs ? ["--damage"] : Array.Empty<string>(),
            .. run.ChecksRecovery ? ["--recovery"] : Array.Empty<string>(),
            .. run.ChecksRoutine ? ["--routine"] : Array.Empty<string>(),
            .. run.HasMirror ? ["--mirror"] : Array.Empty<string>(),
            .. run.HasApplications ? ["--client"] : Array.Empty<string>(),
            .. run.HasRegistry ? ["--registry"] : Array.Empty<string>(),
            .. run.HasBalancer ? ["--balancer"] : Array.Empty<string>(),
            .. run.Faults.Count == 0 ? Array.Empty<string>() : ["--faults", string.Join(',', run.Faults)],
            .. run.Without.Count == 0 ? Array.Empty<string>() : ["--without", string.Join(',', run.Without)],
            .. run.IsVerbose ? ["--loud"] : Array.Empty<string>(),
        ];

    private SimulatorOptions? With(string flag) =>
        flag switch
        {
            "--until-found" => this with { StopsAtFirstFailure = true },
            "--share-group" => this with { Run = Run with { HasShareGroup = true } },
            "--tiered" => this with { Run = Run with { IsTiered = true } },
            "--health" => this with { Run = Run with { Demotes = true } },
            "--second-fault" => this with { Run = Run with { HasSecondFault = true, Nodes = SecondFault.Nodes } },
            "--compaction" => this with { Run = Run with { ExpiresTombstones = true } },
            "--damage" => this with { Run = Run with { Scrubs = true } },
            "--recovery" => this with { Run = Run with { ChecksRecovery = true, Nodes = RecoveryRun.Nodes } },
            "--routine" => this with { Run = Run with { ChecksRoutine = true, Nodes = RoutineRun.Nodes } },
            "--mirror" => this with { Run = Run with { HasMirror = true } },
            "--client" => this with { Run = Run with { HasApplications = true } },
            "--registry" => this with { Run = Run with { HasRegistry = true } },
            "--balancer" => this with { Run = Run with { HasBalancer = true } },
            "--shrink" => this with { ShouldShrink = true },
            _ => this with { Run = Run with { IsVerbose = true } },
        };

    private SimulatorOptions? With(string name, string value) =>
        (name, Number(value)) switch
        {
            ("--seeds", _)
                when value.Split("..") is [var from, .. var to]
                    && Number(from) is { } first
                    && (to.Length == 0 ? first : Number(to[0])) is { } last => this with
            {
                First = first,
                Last = last,
            },
            ("--also", _) when Numbers(value) is { } also => this with { ExtraSeeds = also },
            ("--every", > 0 and var every) => this with { SeedStep = every },
            ("--times", > 0 and var times) => this with { Times = times },
            ("--jobs", > 0 and var jobs) => this with { Jobs = jobs },
            ("--minutes", > 0 and var minutes) => this with { Minutes = minutes },
            ("--seconds", >= 0 and var seconds) => this with { Run = Run with { FaultSeconds = seconds } },
            ("--nodes", > 2 and var nodes) => this with { Run = Run with { Nodes = nodes } },
            ("--plant", _) when Enum.TryParse<Plant>(value, out var plant) => this with
            {
                Run = Run with { Plant = plant },
            },
            ("--pace", _) when Enum.TryParse<Pace>(value, out var pace) => this with { Run = Run with { Pace = pace } },
            ("--faults", _) when value.Split(',').All(Enum.GetNames<FaultKind>().Contains) => this with
            {
                Run = Run with { Faults = [.. value.Split(',').Select(Enum.Parse<FaultKind>)] },
            },
            ("--without", _) when Numbers(value) is { } without => this with
            {
                Run = Run with { Without = [.. without] },
            },
            _ => null,
        };

    private static int[]? Numbers(string text) =>
        text.Split(',').Select(Number).ToList() is var numbers && !numbers.Contains(null)
            ? [.. numbers.OfType<int>()]
            : null;

    private static int? Number(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
