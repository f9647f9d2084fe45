using Ottla.Protocol.Messages;
using Ottla.TestSupport.Processes;

namespace Ottla.OlderKafka.Tests.Elections;

/// <summary>A static quorum of three controllers. The test starts them. It is skipped without Kafka 3.9.</summary>
internal sealed class MixedQuorum : IAsyncDisposable
{
    private readonly string _folder;

    /// <param name="kinds">What the voters 1 to 3 run at first.</param>
    public MixedQuorum(params VoterKind[] kinds)
    {
        ClusterKind.KRaft39.SkipIfMissing();
        NodeProcess.KafkaHome = ClusterKind.KRaft39.Home!;
        _folder = Directory.CreateTempSubdirectory("ottla-mixed-quorum-").FullName;
        var ports = kinds.Select(_ => ReservedPort.Next()).ToList();
        Voters = [.. kinds.Select((kind, index) => new VoterProcess(_folder, index + 1, ports) { Kind = kind })];
    }

    public IReadOnlyList<VoterProcess> Voters { get; }

    public static Task Start(params IEnumerable<VoterProcess> voters) =>
        Task.WhenAll(voters.Select(voter => voter.Start()));

    /// <summary>Waits until all these voters have copied a new record from a leader among them.</summary>
    /// <remarks>An idle controller appends a record twice a second, so the log grows without requests.</remarks>
    /// <param name="beyond">A high watermark that the log must have passed.</param>
    public static async Task<Leadership> Replicate(IReadOnlyList<VoterProcess> voters, long beyond = 0)
    {
        var first = await WaitForLeader(voters, state => state.HighWatermark > beyond);
        var last = await WaitForLeader(voters, state => voters.All(voter => EndOf(voter, state) > first.HighWatermark));
        return new(voters.Single(voter => voter.Id == last.LeaderId), last.LeaderEpoch, last.HighWatermark);

        static long EndOf(VoterProcess voter, DescribeQuorumResponse.PartitionData state) =>
            state.CurrentVoters.Single(described => described.ReplicaId == voter.Id).LogEndOffset;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var voter in Voters)
        {
            if (TestContext.Current.TestOutputHelper is { } output)
                output.WriteLine($"The log of voter {voter.Id} ({voter.Kind}) ends with:\n{voter.LogTail}");
            await voter.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private static async Task<DescribeQuorumResponse.PartitionData> WaitForLeader(
        IReadOnlyList<VoterProcess> voters,
        Func<DescribeQuorumResponse.PartitionData, bool> condition
    )
    {
        var states = await TestWait.Until(
            () => Task.WhenAll(voters.Select(voter => voter.DescribeQuorum())),
            states => states.Any(IsOfLeader),
            $"one of the voters {string.Join(", ", voters.Select(voter => voter.Id))} leads and replicates"
        );
        return states.First(IsOfLeader)!;

        bool IsOfLeader(DescribeQuorumResponse.PartitionData? state) => state is not null && condition(state);
    }
}

internal sealed record Leadership(VoterProcess Leader, int Epoch, long HighWatermark);
