using Ottla.Broker.Metrics.Exposition;

namespace Ottla.Broker.Telemetry;

/// <summary>What clients have told of themselves of late, beside the node's own metrics.</summary>
/// <remarks>Any thread. All under one name, with the client's for it as a label, for which names there are the clients say. They also say how long texts are, so
/// all that is kept has a bound in characters; who comes with more is passed over, and counted.</remarks>
internal sealed class PushedMetrics : IMetricSource
{
    /// <summary>Some 30 MB; all metrics of 300 Java clients.</summary>
    public const int CharactersMax = 16_000_000;

    /// <summary>What a value and its places take beside their texts, in characters.</summary>
    private const int SampleCharacters = 64;

    /// <summary>Longer than the longest interval that a subscription can have.</summary>
    private static readonly TimeSpan _kept = TimeSpan.FromMinutes(70);

    private readonly TimeProvider _time;
    private readonly int _charactersMax;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Pushed> _byClient = [];
    private long _characters;
    private long _leftOut;
    private long _unknownSubscriptions;

    public PushedMetrics(TimeProvider time, int bytesMax = int.MaxValue)
    {
        (_time, _charactersMax) = (time, Math.Min(CharactersMax, bytesMax / sizeof(char)));
        Metrics =
        [
            Metric.Gauge("kafka_client_telemetry", "Metrics pushed by clients (KIP-714), labeled with the client's metric name.", Write),
            Metric.Gauge("kafka_server_client_metrics_instance_count", "Number of clients that recently pushed metrics.", () => Clients),
            Metric.Counter("kafka_server_client_metrics_unknown_subscription_request_count",
                "Metric pushes with an outdated subscription ID. The client then requests the current subscription.", () => Volatile.Read(ref _unknownSubscriptions)),
            Metric.Counter("ottla_client_telemetry_left_out", "Pushed metric values that were dropped because of the storage limit.", () => Volatile.Read(ref _leftOut)),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    private int Clients
    {
        get
        {
            lock (_gate) return _byClient.Count;
        }
    }

    /// <summary>A client went by a subscription that holds no more.</summary>
    public void NoteUnknownSubscription() => Interlocked.Increment(ref _unknownSubscriptions);

    /// <summary>Takes all that a client has sent at once, in place of what it sent before.</summary>
    public void Take(ClientFacts client, List<ClientSample> samples)
    {
        var characters = samples.Sum(sample => CharactersOf(client, sample));
        lock (_gate)
        {
            if (_byClient.Remove(client.InstanceId, out var before)) _characters -= before.Characters;
            if (samples.Count == 0) return;
            if (_characters + characters > _charactersMax) Forget();
            if (_characters + characters > _charactersMax)
            {
                _leftOut += samples.Count;
                return;
            }

            _characters += characters;
            _byClient.Add(client.InstanceId, new(client, samples, characters, _time.GetTimestamp()));
        }
    }

    private static long CharactersOf(ClientFacts client, in ClientSample sample) =>
        SampleCharacters + client.ClientId.Length + client.SoftwareName.Length + client.SoftwareVersion.Length
        + sample.Metric.Length + sample.Labels.Sum(label => (long)label.Name.Length + label.Value.Length);

    private void Forget()
    {
        foreach (var (id, pushed) in _byClient)
        {
            if (_time.GetElapsedTime(pushed.At) <= _kept) continue;
            _byClient.Remove(id);
            _characters -= pushed.Characters;
        }
    }

    private void Write(ISamples to)
    {
        lock (_gate)
        {
            Forget();
            foreach (var (client, samples, _, _) in _byClient.Values)
            {
                foreach (var sample in samples)
                {
                    to.Add(
                        sample.Value,
                        [
                            new Label("metric", sample.Metric), new Label("client_id", client.ClientId), new Label("client_instance_id", client.InstanceId),
                            new Label("client_software_name", client.SoftwareName),
                            // Prometheus refuses all that a node tells when one value has a label twice, and which there are is the client's to say
                            .. sample.Labels.Select(label => new Label(NameOf(label.Name), label.Value)).DistinctBy(label => label.Name, StringComparer.Ordinal),
                        ]);
                }
            }
        }
    }

    /// <summary>Prometheus takes letters, digits and underscores; a prefix keeps them apart from ours.</summary>
    private static string NameOf(string label) =>
        "label_" + string.Concat(label.Select(letter => char.IsAsciiLetterOrDigit(letter) ? letter : '_'));

    private sealed record Pushed(ClientFacts Client, List<ClientSample> Samples, long Characters, long At);
}
