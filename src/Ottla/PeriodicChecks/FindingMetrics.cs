using Ottla.Broker.Metrics.Exposition;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Silencing;

namespace Ottla.PeriodicChecks;

/// <summary>Exports the findings of the latest periodic diagnosis. It is thread-safe.</summary>
internal sealed class FindingMetrics : IMetricSource
{
    private volatile Result? _latest;

    public FindingMetrics() =>
        Metrics = [
            Metric.Gauge(
                "ottla_doctor_finding",
                "Current findings of ottla doctor, by rule, harm and subject.",
                AddFindings
            ),
            Metric.Gauge("ottla_doctor_silenced_findings", "Current warnings that ottla.doctor.silence hides.", () =>
                _latest?.Silenced ?? 0
            ),
            Metric.Gauge(
                "ottla_doctor_last_run_timestamp_seconds",
                "Unix time at which the checks of ottla doctor last ended; 0 before the first run.",
                () => _latest?.At.ToUnixTimeSeconds() ?? 0
            ),
        ];

    public IReadOnlyList<Metric> Metrics { get; }

    public void Update(IReadOnlyList<Finding> findings, DateTimeOffset now) =>
        _latest = new Result(FindingSeries.Count(findings), Silencer.CountSilenced(findings), now);

    private void AddFindings(ISamples samples)
    {
        foreach (var (series, count) in _latest?.Counts ?? [])
            samples.Add(
                count,
                new("rule", series.Rule),
                new("harm", series.Harm),
                new("kind", series.Kind),
                new("subject", series.Subject)
            );
    }

    private sealed record Result(Dictionary<FindingSeries, int> Counts, int Silenced, DateTimeOffset At);
}
