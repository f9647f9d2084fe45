using Ottla.Protocol.Messages;
using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control;

/// <summary>AllocateProducerIds.</summary>
/// <remarks>
/// It is part of the active <see cref="Controller"/>, and runs only on the metadata event loop. A handler changes no
/// metadata itself: it returns the records to append, and the response to send once they are committed.
/// </remarks>
public sealed class ProducerIdControl
{
    private readonly ControlState _state;

    internal ProducerIdControl(ControlState state) => _state = state;

    /// <summary>Gives a broker the next block of producer ids.</summary>
    public MetadataDecision<AllocateProducerIdsResponse> AllocateProducerIds(AllocateProducerIdsRequest request)
    {
        var epochCheck = _state.ValidateBrokerEpoch(request.BrokerId, request.BrokerEpoch);
        if (!epochCheck.IsOk)
            return MetadataDecision.WithoutRecords(new AllocateProducerIdsResponse { ErrorCode = epochCheck.Code });
        var start = _state.Image.ProducerIds.NextProducerId;
        if (start > long.MaxValue - ControlLimits.ProducerIdsPerBlock)
            return MetadataDecision.WithoutRecords(
                new AllocateProducerIdsResponse { ErrorCode = ErrorCode.UnknownServerError }
            );
        return MetadataDecision.Of(
            [
                new(
                    new ProducerIdsRecord
                    {
                        BrokerId = request.BrokerId,
                        BrokerEpoch = request.BrokerEpoch,
                        NextProducerId = start + ControlLimits.ProducerIdsPerBlock,
                    }
                ),
            ],
            new AllocateProducerIdsResponse
            {
                ProducerIdStart = start,
                ProducerIdLen = ControlLimits.ProducerIdsPerBlock,
            }
        );
    }
}
