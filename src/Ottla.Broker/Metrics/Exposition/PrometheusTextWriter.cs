using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Exposition;

/// <summary>Writes metrics in Prometheus's text format, version 0.0.4, into one pooled buffer.</summary>
/// <remarks>
/// Not thread-safe. It allocates nothing per series, because a node with 10,000 partitions has 100,000 of them. The
/// caller sends <see cref="Written"/> between metrics, so the buffer grows only to the size of the largest metric.
/// </remarks>
public sealed class PrometheusTextWriter : ISamples, IDisposable
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    /// <summary>The caller should send the buffer once it has this size.</summary>
    public const int FlushBytes = 32 << 10;

    private const int InitialBytes = 2 * FlushBytes;

    /// <summary>
    /// Larger buffers are not pooled. The pool keeps an array of each size for each thread, so large arrays would fill
    /// a small heap.
    /// </summary>
    private const int PooledBytesMax = 2 * InitialBytes;

    /// <summary>Enough for any formatted number.</summary>
    private const int NumberBytesMax = 32;

    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(InitialBytes);
    private int _length;
    private string _currentMetricName = "";

    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, _length);

    public static async Task WriteAll(IEnumerable<Metric> metrics, Stream to, CancellationToken cancellation)
    {
        using var text = new PrometheusTextWriter();
        foreach (var metric in metrics)
        {
            text.Write(metric);
            if (text.Written.Length < FlushBytes)
                continue;
            await to.WriteAsync(text.Written, cancellation).ConfigureAwait(false);
            text.Clear();
        }

        await to.WriteAsync(text.Written, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes a metric. One without series is omitted, so that Prometheus does not store a name without data.
    /// </summary>
    public void Write(Metric metric)
    {
        var lengthBefore = _length;
        _currentMetricName = metric.Name;
        WriteCommentLine("# HELP ", metric.Name, metric.Help);
        WriteCommentLine(
            "# TYPE ",
            metric.Name,
            metric.Kind switch
            {
                MetricKind.Counter => "counter",
                MetricKind.Gauge => "gauge",
                MetricKind.Summary => "summary",
                _ => "untyped",
            }
        );
        var headerEnd = _length;
        // The metric calls Add on this writer once per series.
        metric.Read(this);
        // The metric added no series, so remove its HELP and TYPE lines again.
        if (_length == headerEnd)
            _length = lengthBefore;
    }

    /// <summary>Empties the buffer after it has been sent.</summary>
    public void Clear() => _length = 0;

    public void Add(double value, params ReadOnlySpan<Label> labels) => WriteSample("", value, labels);

    public void Add(in Summary summary, params ReadOnlySpan<Label> labels)
    {
        // The extra last element is overwritten with each quantile's label.
        Span<Label> withQuantile = [.. labels, default];
        for (var i = 0; i < QuantileLevels.All.Length; i++)
        {
            withQuantile[^1] = new("quantile", QuantileLevels.All[i].Name);
            WriteSample("", summary.Quantiles[i], withQuantile);
        }

        WriteSample("_sum", summary.Sum, labels);
        WriteSample("_count", summary.Count, labels);
    }

    public void Dispose()
    {
        ReturnBuffer();
        _buffer = [];
    }

    private void WriteCommentLine(string keyword, string name, string text)
    {
        WriteRaw(keyword);
        WriteRaw(name);
        WriteByte((byte)' ');
        WriteRaw(text);
        WriteByte((byte)'\n');
    }

    private void WriteSample(string suffix, double value, ReadOnlySpan<Label> labels)
    {
        WriteRaw(_currentMetricName);
        WriteRaw(suffix);
        for (var i = 0; i < labels.Length; i++)
        {
            WriteByte(i == 0 ? (byte)'{' : (byte)',');
            WriteRaw(labels[i].Name);
            WriteByte((byte)'=');
            WriteByte((byte)'"');
            if (labels[i].Text is { } text)
                WriteEscaped(text);
            else
                WriteInteger(labels[i].Number);
            WriteByte((byte)'"');
        }

        if (labels.Length > 0)
            WriteByte((byte)'}');
        WriteByte((byte)' ');
        // Most values are integers, which format several times faster. Within this range, the conversion to long is
        // exact.
        if (value is > -1e15 and < 1e15 && value == Math.Truncate(value))
            WriteInteger((long)value);
        else if (double.IsInfinity(value))
            WriteRaw(value > 0 ? "+Inf" : "-Inf");
        else
            WriteDouble(value);
        WriteByte((byte)'\n');
    }

    private void WriteInteger(long value)
    {
        var isFormatted = Utf8Formatter.TryFormat(value, GetSpan(NumberBytesMax), out var written);
        Invariant.That(isFormatted);
        _length += written;
    }

    private void WriteDouble(double value)
    {
        var isFormatted = value.TryFormat(
            GetSpan(NumberBytesMax),
            out var written,
            provider: CultureInfo.InvariantCulture
        );
        Invariant.That(isFormatted);
        _length += written;
    }

    /// <summary>Escapes a label value. Group IDs and client names can contain any character.</summary>
    private void WriteEscaped(string text)
    {
        if (!text.AsSpan().ContainsAny('\\', '"', '\n'))
        {
            WriteRaw(text);
            return;
        }

        foreach (var rune in text.EnumerateRunes())
        {
            switch (rune.Value)
            {
                case '\\':
                    WriteRaw(@"\\");
                    break;
                case '"':
                    WriteRaw("\\\"");
                    break;
                case '\n':
                    WriteRaw(@"\n");
                    break;
                default:
                    _length += rune.EncodeToUtf8(GetSpan(4));
                    break;
            }
        }
    }

    private void WriteRaw(string text)
    {
        var destination = GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length));
        _length += Encoding.UTF8.GetBytes(text, destination);
    }

    private void WriteByte(byte value)
    {
        GetSpan(1)[0] = value;
        _length++;
    }

    private void ReturnBuffer()
    {
        if (_buffer.Length <= PooledBytesMax)
            ArrayPool<byte>.Shared.Return(_buffer);
    }

    /// <summary>
    /// Returns the free part of the buffer, after growing it to at least this many free bytes. The caller advances
    /// <see cref="_length"/>.
    /// </summary>
    private Span<byte> GetSpan(int count)
    {
        if (_buffer.Length - _length < count)
        {
            var bytes = Math.Max(_length + count, 2 * _buffer.Length);
            var larger = bytes <= PooledBytesMax ? ArrayPool<byte>.Shared.Rent(bytes) : LargeArrays.Allocate(bytes);
            Written.Span.CopyTo(larger);
            ReturnBuffer();
            _buffer = larger;
        }

        return _buffer.AsSpan(_length);
    }
}
