using Ottla.Broker.ReplicaComparison;
using Ottla.Log.Checkpoints;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Tests.Repairing;

/// <summary>A replica's log for the tests of the comparison.</summary>
/// <param name="Epochs">
/// The epoch of each batch, including the deleted ones. "0011" has two batches of epoch 0 and two of epoch 1.
/// </param>
internal sealed record ModelLog(string Epochs, int HighWatermark = 0, int Start = 0, long FormerEnd = 0)
{
    public bool KnowsEpochWhenEmpty { get; init; }

    public bool HasOwnRetention { get; init; }

    public int CommonEndWith(ModelLog other) => Epochs.AsSpan().CommonPrefixLength(other.Epochs);

    public LogSummary Summarize()
    {
        List<EpochStart> starts = [];
        for (var offset = Start; offset < Epochs.Length; offset++)
        {
            if (offset == Start || Epochs[offset] != Epochs[offset - 1])
                starts.Add(new(new(Epochs[offset] - '0'), new(offset)));
        }

        var lastEpoch = starts is [.., var last] ? last.Epoch : LeaderEpoch.None;
        if (starts.Count == 0 && Start > 0 && KnowsEpochWhenEmpty)
            starts.Add(new(new(Epochs[^1] - '0'), new(Start)));
        return new(new(Start), new(Epochs.Length), lastEpoch, new(HighWatermark), new(FormerEnd))
        {
            Epochs = starts,
            PublishedStart = new(HasOwnRetention ? 0 : Start),
        };
    }
}
