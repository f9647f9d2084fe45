namespace Ottla.Broker.Metrics.Recording;

/// <summary>Requests that came whole and answers that were written, with their bytes on the wire: of one connection, or a sum of several.</summary>
internal readonly record struct WireTraffic(long Requests, long BytesIn, long Responses, long BytesOut)
{
    public static WireTraffic operator +(WireTraffic one, WireTraffic other) =>
        new(one.Requests + other.Requests, one.BytesIn + other.BytesIn, one.Responses + other.Responses, one.BytesOut + other.BytesOut);
}
