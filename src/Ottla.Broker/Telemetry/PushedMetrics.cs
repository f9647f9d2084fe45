using Ottla.Broker.Metrics.Exposition;

namespace Ottla.Broker.Telemetry;

/// <summary>The metrics that clients have recently pushed, exposed next to the node's own metrics.</summary>
/// <remarks>
/// Thread-safe. Clients choose their metric names, so all values are exposed under the single metric
/// `kafka_client_telemetry`, with the pushed metric name as a label. Clients also control string lengths, so storage is
/// bounded in characters. A push that exceeds the bound is dropped and counted.
/// </remarks>
internal sealed class PushedMetrics : IMetricSource
{
    /// <summary>
    /// The storage limit for all clients together. It is about 30 MB, enough for all metrics of 300 Java clients.
    /// </summary>
    public const int CharactersMax = 16_000_000;

    /// <summary>The memory that a sample uses apart from its strings, in characters.</summary>
    private const int SampleOverheadCharacters = 64;

    /// <summary>
    /// How long a client's last push is kept. It is longer than the longest push interval that a subscription can have.
    /// </summary>
    private static readonly TimeSpan _retention = TimeSpan.FromMinutes(70);

    private readonly TimeProvider _time;
    private readonly int _charactersMax;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ClientPush> _lastPushByInstanceId = [];
    private long _storedCharacters;
    private long _droppedSamples;
    private long _unknownSubscriptions;

    public PushedMetrics(TimeProvider time, int bytesMax = int.MaxValue)
    {
        (_time, _charactersMax) = (time, Math.Min(CharactersMax, bytesMax / sizeof(char)));
        Metrics =
        [
            Metric.Gauge(
                "kafka_client_telemetry",
                "Metrics pushed by clients (KIP-714), labeled with the client's metric name.",
                WriteClientSamples
            ),
            Metric.Gauge(
                MBeanTypes.ClientMetrics.Attribute("instance-count"),
                "Number of clients that recently pushed metrics.",
                () => ClientCount
            ),
            Metric.Counter(
                MBeanTypes.ClientMetrics.AttributeWithRate("unknown-subscription-request-count"),
                "Metric pushes with an outdated subscription ID. The client then requests the current subscription.",
                () => Volatile.Read(ref _unknownSubscriptions)
            ),
            Metric.Counter(
                "ottla_client_telemetry_left_out",
                "Pushed metric values that were dropped because of the storage limit.",
                () => Volatile.Read(ref _droppedSamples)
            ),
        ];
    }

    public long UsedBytes => Volatile.Read(ref _storedCharacters) * sizeof(char);

    public IReadOnlyList<Metric> Metrics { get; }

    private int ClientCount
    {
        get
        {
            lock (_gate)
                return _lastPushByInstanceId.Count;
        }
    }

    /// <summary>Counts a push with an outdated subscription id.</summary>
    public void RecordUnknownSubscription() => Interlocked.Increment(ref _unknownSubscriptions);

    /// <summary>Replaces a client's previous samples with those of its latest push.</summary>
    public void Store(ClientAttributes client, List<ClientSample> samples)
    {
        var characters = samples.Sum(sample => CharactersOf(client, sample));
        lock (_gate)
        {
            if (_lastPushByInstanceId.Remove(client.InstanceId, out var before))
                _storedCharacters -= before.Characters;
            if (samples.Count == 0)
                return;
            if (_storedCharacters + characters > _charactersMax)
                RemoveExpired();
            if (_storedCharacters + characters > _charactersMax)
            {
                _droppedSamples += samples.Count;
                return;
            }

            _storedCharacters += characters;
            _lastPushByInstanceId.Add(client.InstanceId, new(client, samples, characters, _time.GetTimestamp()));
        }
    }

    private static long CharactersOf(ClientAttributes client, in ClientSample sample) =>
        SampleOverheadCharacters
        + client.ClientId.Length
        + client.SoftwareName.Length
        + client.SoftwareVersion.Length
        + sample.Metric.Length
        + sample.Labels.Sum(label => (long)label.Name.Length + label.Value.Length);

    private void RemoveExpired()
    {
        foreach (var (id, pushed) in _lastPushByInstanceId)
        {
            if (_time.GetElapsedTime(pushed.Timestamp) <= _retention)
                continue;
            _lastPushByInstanceId.Remove(id);
            _storedCharacters -= pushed.Characters;
        }
    }

    private void WriteClientSamples(ISamples output)
    {
        lock (_gate)
        {
            RemoveExpired();
            foreach (var (client, samples, _, _) in _lastPushByInstanceId.Values)
            {
                foreach (var sample in samples)
                {
                    // The client chooses its labels, and Prometheus rejects the whole scrape if one sample has a
                    // duplicate label.
                    var clientLabels = sample
                        .Labels.Select(label => new Label(ToPrometheusLabel(label.Name), label.Value))
                        .DistinctBy(label => label.Name, StringComparer.Ordinal);
                    output.Add(
                        sample.Value,
                        [
                            new Label("metric", sample.Metric),
                            new Label("client_id", client.ClientId),
                            new Label("client_instance_id", client.InstanceId),
                            new Label("client_software_name", client.SoftwareName),
                            .. clientLabels,
                        ]
                    );
                }
            }
        }
    }

    /// <summary>
    /// Prometheus allows only letters, digits and underscores. The prefix avoids collisions with the broker's labels.
    /// </summary>
    private static string ToPrometheusLabel(string label) =>
        "label_" + string.Concat(label.Select(letter => char.IsAsciiLetterOrDigit(letter) ? letter : '_'));

    private sealed record ClientPush(
        ClientAttributes Client,
        List<ClientSample> Samples,
        long Characters,
        long Timestamp
    );
}
