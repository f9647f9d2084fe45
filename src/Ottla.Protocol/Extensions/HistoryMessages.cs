using Ottla.Protocol.Wire;

namespace Ottla.Protocol.Extensions;

/// <summary>What brokers and tools share about the history.</summary>
public static class HistoryMessages
{
    /// <summary>The most samples that one request can ask for.</summary>
    public const int PointsMax = 1_500;

    /// <summary>A broker takes a sample at each multiple of this.</summary>
    public const long SampleIntervalMs = TimeSpan.MillisecondsPerMinute;

    /// <summary>The end of a period that includes the entries of brokers whose clocks are ahead.</summary>
    public static readonly long EndOfTimeMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public const string TopicType = "Topic";
    public const string GroupType = "Group";

    public static readonly ServiceEnvelope Envelope = new("ottla.history.v0", "Describe");

    public static byte[] Encode(IMessage message)
    {
        using var writer = new MessageWriter();
        message.Write(writer, version: 0);
        return writer.WrittenSpan.ToArray();
    }

    /// <exception cref="MalformedMessageException">The bytes are not such a message.</exception>
    public static T Decode<T>(ReadOnlyMemory<byte> bytes)
        where T : IMessage<T>
    {
        var reader = new MessageReader(bytes);
        return T.Read(ref reader, version: 0);
    }

    /// <summary>The times for which a request gets samples, in ascending order.</summary>
    public static IEnumerable<long> PointsOf(HistoryRequestBody request)
    {
        var first = (request.FromMs + request.StepMs - 1) / request.StepMs * request.StepMs;
        for (var point = first; point < request.ToMs; point += request.StepMs)
            yield return point;
        yield return request.ToMs;
    }

    public static bool Overlaps(this HistoryBody.Gap gap, long fromMs, long toMs) =>
        gap.FromMs <= toMs && gap.ToMs > fromMs;
}
