using System.Globalization;
using Ottla.Client;
using Ottla.Histories;
using Ottla.Network;
using Ottla.Runtime.Network;

namespace Ottla.Chaos;

/// <summary>The environment of a chaos run, with real time and a real network, and its latest events.</summary>
/// <param name="transport">It must continue on the thread pool, whose only thread owns this object.</param>
internal sealed class ChaosEnvironment(ITransport transport, int seed) : ITestEnvironment
{
    /// <summary>Enough to see what led to a finding.</summary>
    private const int KeptMax = 400;

    private readonly long _begunAt = TimeProvider.System.GetTimestamp();
    private readonly Queue<string> _last = new();
    private readonly Queue<string> _faults = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Random Random { get; } = new(seed);

    public bool HasKafka4Protocols { get; init; } = true;

    public ITransport Transport => transport;

    public TimeSpan Now => TimeProvider.System.GetElapsedTime(_begunAt);

    /// <summary>The bootstrap servers. They are set once, before any client is created.</summary>
    public IReadOnlyList<NodeAddress> Addresses { get; set; } = [];

    /// <summary>
    /// The first violation, or null. Errors after the run has ended are caused by the shutdown, and are ignored.
    /// </summary>
    public string? Violation { get; private set; }

    /// <summary>Completes at the first violation, or when the run is stopped.</summary>
    public Task Ended => _ended.Task;

    /// <summary>The latest events of clients and nodes.</summary>
    public IReadOnlyCollection<string> Last => _last;

    /// <summary>The latest injected faults.</summary>
    public IReadOnlyCollection<string> Faults => _faults;

    /// <summary>Chooses the group protocol of an external client.</summary>
    public bool ChoosesClassicProtocol() => !HasKafka4Protocols || Random.Next(2) == 0;

    /// <summary>With smaller fetches, readers could not keep up with producers that run in real time.</summary>
    public int NextFetchBytes() => 1 << 20;

    public Task Delay(long ms) => Task.Delay(TimeSpan.FromMilliseconds(ms));

    public void AddToTrace(string kind, string actor, string target = "", long number = 0) =>
        Keep(
            _last,
            $"{actor} {kind} {target}{(number == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" {number}"))}"
        );

    /// <summary>Records and prints an injected fault.</summary>
    public void LogFault(string sentence)
    {
        Keep(_last, sentence);
        System.Console.Out.WriteLine(Keep(_faults, sentence));
    }

    public void ReportViolation(string violation)
    {
        if (_ended.TrySetResult())
            Violation = violation;
    }

    public void Stop() => _ended.TrySetResult();

    public (ClientOptions Options, NetworkPlatform Platform) Client(string name) =>
        (
            new ClientOptions { BootstrapServers = Addresses, ClientId = name },
            new NetworkPlatform(transport, TimeProvider.System, new Random(Random.Next()), fault =>
                ReportViolation($"{name}: {fault}")
            )
        );

    private string Keep(Queue<string> lines, string line)
    {
        var reported = string.Create(CultureInfo.InvariantCulture, $"{Now.TotalSeconds, 9:0.000} {line}");
        if (lines.Count == KeptMax)
            lines.Dequeue();
        lines.Enqueue(reported);
        return reported;
    }
}
