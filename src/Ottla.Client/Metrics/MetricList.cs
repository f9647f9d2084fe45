namespace Ottla.Client.Metrics;

/// <summary>Builds a list of named metrics. It is not thread-safe.</summary>
internal sealed class MetricList
{
    private readonly List<ClientMetric> _all = [];

    public IReadOnlyList<ClientMetric> All => _all;

    public void Add(string group, string name, double value, params KeyValuePair<string, string>[] tags) =>
        _all.Add(new(group, name, tags, value));

    /// <summary>Adds <c>NAME-rate</c> and <c>NAME-total</c> for the sum of the samples.</summary>
    public void AddSum(string group, string name, Sensor series, params KeyValuePair<string, string>[] tags)
    {
        var reading = series.Read();
        Add(group, name + "-rate", reading.SumRate, tags);
        Add(group, name + "-total", reading.Sum, tags);
    }

    /// <summary>Adds <c>NAME-rate</c> and <c>NAME-total</c> for the number of samples.</summary>
    public void AddCount(string group, string name, Sensor series, params KeyValuePair<string, string>[] tags)
    {
        var reading = series.Read();
        Add(group, name + "-rate", reading.SampleRate, tags);
        Add(group, name + "-total", reading.SampleCount, tags);
    }

    /// <summary>Adds <c>NAME-avg</c> and <c>NAME-max</c>.</summary>
    public void AddAverageAndMax(string group, string name, Sensor series, params KeyValuePair<string, string>[] tags)
    {
        var reading = series.Read();
        Add(group, name + "-avg", reading.Average, tags);
        Add(group, name + "-max", reading.Max, tags);
    }
}
