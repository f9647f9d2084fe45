using Ottla.Histories.Checkers;

namespace Ottla.Chaos.ExternalClients;

/// <summary>
/// A third-party client that uses the same topic as ours, with an idempotent producer and a consumer in its own group.
/// </summary>
/// <remarks>Its results go into the same history, so the same checks apply to them.</remarks>
internal abstract class ExternalClient(string name, ChaosEnvironment environment, History history, string topic)
{
    private readonly Dictionary<int, long> _next = [];
    private long _acknowledged;
    private long _read;
    private bool _hasWritten;
    private bool _hasRead;

    public string Name => name;

    public long RecordsWritten => _acknowledged;

    public long RecordsRead => _read;

    public Task Writing { get; private set; } = Task.CompletedTask;

    public Task Reading { get; private set; } = Task.CompletedTask;

    protected ChaosEnvironment World => environment;

    protected string Topic => topic;

    protected string Group => $"{name}-{topic}";

    protected string BootstrapServers =>
        string.Join(',', environment.Addresses.Select(address => $"{address.Host}:{address.Port}"));

    protected bool IsToWrite => !_hasWritten && !environment.Ended.IsCompleted;

    protected bool IsToRead => !_hasRead && !environment.Ended.IsCompleted;

    public void Begin() => (Writing, Reading) = (Watched(Write()), Watched(Read()));

    public void StopWriting() => _hasWritten = true;

    public void StopReading() => _hasRead = true;

    /// <summary>Describes a partition that it has not read to the end, or returns null.</summary>
    public string? FindLag(IReadOnlyList<long> ends) =>
        Enumerable
            .Range(0, ends.Count)
            .Where(partition => _next.GetValueOrDefault(partition) != ends[partition])
            .Select(partition =>
                $"{name} has read {_next.GetValueOrDefault(partition)} of {ends[partition]} in {topic}-{partition}"
            )
            .FirstOrDefault();

    public override string ToString() => $"{name} wrote {_acknowledged} and read {_read}";

    protected abstract Task Write();

    protected abstract Task Read();

    protected void Acknowledged(int partition, long offset, string value)
    {
        _acknowledged++;
        history.Ack(topic, partition, offset, value);
    }

    protected void AcknowledgedWithoutOffset(int partition, string value)
    {
        _acknowledged++;
        history.AckWithoutOffset(topic, partition, value);
        environment.LogFault($"{name} is told that {value} was written, but not at which offset.");
    }

    protected void Unknown(string value, string why)
    {
        history.Unknown++;
        environment.AddToTrace("does not know of", name, $"{value}: {why}");
    }

    /// <summary>A record may come again after a rebalance; none may be left out.</summary>
    protected void Received(int partition, long offset, string value)
    {
        _read++;
        var next = _next.GetValueOrDefault(partition);
        if (offset > next)
            environment.ReportViolation(
                $"{name} is given offset {offset} of {topic}-{partition}, and has not read {next}"
            );
        _next[partition] = Math.Max(next, offset + 1);
        history.AddObserved(topic, partition, offset, value);
    }

    private async Task Watched(Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (work.Exception?.InnerException is { } fault)
            environment.ReportViolation($"{name} gives up: {fault}");
    }
}
