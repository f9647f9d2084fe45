using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

internal static class PollErrors
{
    /// <summary>Whether a consumer recovers from an error by itself, for example by joining its group again.</summary>
    public static bool IsRetriableInPoll(this ErrorCode code) =>
        code.IsRetriable()
        || code
            is ErrorCode.RebalanceInProgress
                or ErrorCode.UnknownMemberId
                or ErrorCode.IllegalGeneration
                or ErrorCode.StaleMemberEpoch
                or ErrorCode.FencedMemberEpoch
                or ErrorCode.BrokerNotAvailable;
}
