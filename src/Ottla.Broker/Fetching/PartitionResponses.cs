using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Fetching;

/// <summary>Builds a partition's part of a Fetch response.</summary>
internal static class PartitionResponses
{
    public static FetchResponse.PartitionData ErrorResponse(ErrorCode error) =>
        new()
        {
            ErrorCode = error,
            HighWatermark = -1,
            Records = Records.Empty,
        };
}
