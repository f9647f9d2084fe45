using Ottla.Log;

namespace Ottla.Metadata.Quotas;

/// <summary>
/// A rate over a sliding window. It is computed exactly as in Kafka's quotas, because clients see the resulting
/// throttle times.
/// </summary>
/// <remarks>
/// A sample sums the values of one sample period, which starts with its first value. A sample expires once its last
/// value is older than the window. The oldest sample can therefore overlap the window only partly, so one extra sample
/// is kept.
/// Not thread-safe. It reads no clock.
/// </remarks>
public sealed class SampledRate(QuotaWindow window)
{
    private const int InitialSamplesMax = 15;

    private readonly long _samplesMax = window.Samples + 1L;

    /// <summary>A ring buffer that starts small and grows up to the window's size.</summary>
    private Sample[] _samples = new Sample[Math.Min(window.Samples, InitialSamplesMax) + 1];
    private int _count;
    private int _current;

    public void Record(double value, long nowMs)
    {
        if (_count == 0)
            StartSample(0, nowMs);
        else if (nowMs - _samples[_current].StartMs >= window.SampleMs)
            StartSample((int)((_current + 1) % _samplesMax), nowMs);
        ref var sample = ref _samples[_current];
        sample.Sum += value;
        sample.LastMs = nowMs;
    }

    /// <summary>Returns the units per second, or 0 if nothing was recorded within the window.</summary>
    public double PerSecond(long nowMs) => PerSecond(nowMs, out _);

    /// <param name="nowMs">The current time, on the same clock as the recorded values.</param>
    /// <param name="elapsedMs">The effective window length, from which a throttle time is computed.</param>
    public double PerSecond(long nowMs, out long elapsedMs)
    {
        var sum = 0d;
        var oldestStartMs = nowMs;
        for (var i = 0; i < _count; i++)
        {
            ref var sample = ref _samples[i];
            // Reset an expired sample, so that it adds nothing to the sum or to the elapsed time.
            if (nowMs - sample.LastMs >= window.TotalMs)
                sample = new Sample { StartMs = nowMs, LastMs = nowMs };
            sum += sample.Sum;
            oldestStartMs = Math.Min(oldestStartMs, sample.StartMs);
        }

        elapsedMs = nowMs - oldestStartMs;
        // Pad the elapsed time of a new window to all but one of its samples, so that the first values do not yield a
        // very high rate. With 11 samples of 1 s, 1,000 bytes in the first 0.2 s are divided by 10.2 s.
        var missingSamples = window.Samples - 1 - elapsedMs / window.SampleMs;
        if (missingSamples > 0)
            elapsedMs += missingSamples * window.SampleMs;
        elapsedMs = Math.Max(elapsedMs, 1);
        return sum * 1000 / elapsedMs;
    }

    private void StartSample(int index, long nowMs)
    {
        if (index == _samples.Length)
            Array.Resize(ref _samples, (int)Math.Min(_samplesMax, 2L * index));
        _current = index;
        _count = Math.Max(_count, index + 1);
        _samples[index] = new Sample { StartMs = nowMs, LastMs = nowMs };
    }

    private struct Sample
    {
        public double Sum;
        public long StartMs;
        public long LastMs;
    }
}
