using static Ottla.OlderKafka.Tests.Elections.MixedQuorum;
using static Ottla.OlderKafka.Tests.Elections.VoterKind;

namespace Ottla.OlderKafka.Tests.Elections;

/// <summary>Elections among controllers of Ottla and of Kafka 3.9, which has no pre-vote.</summary>
[Trait("Category", "OlderKafka")]
public sealed class MixedElectionTests
{
    /// <summary>A timeout that does not expire during a test.</summary>
    private static readonly TimeSpan _never = TimeSpan.FromMinutes(30);

    [Theory]
    [InlineData(Outage.Killed)]
    [InlineData(Outage.Hung)]
    public async Task The_only_Ottla_voter_with_the_whole_log_wins_with_the_vote_of_Kafka_3(Outage outage)
    {
        await using var quorum = new MixedQuorum(Kafka3, VoterKind.Ottla, VoterKind.Ottla);
        var stale = quorum.Voters[0];
        await Start(quorum.Voters);
        var before = await LeaveBehind(quorum, stale);
        var successor = quorum.Voters.Except([stale, before.Leader]).Single();

        await before.Leader.Fail(outage);
        await stale.Start();

        await AssertElected(successor, stale, before);
    }

    [Fact]
    public async Task The_only_Kafka_3_voter_with_the_whole_log_wins_with_the_vote_of_Ottla()
    {
        await using var quorum = new MixedQuorum(VoterKind.Ottla, Kafka3, VoterKind.Ottla);
        var (stale, successor, lost) = (quorum.Voters[0], quorum.Voters[1], quorum.Voters[2]);
        await Start(quorum.Voters);
        var before = await LeaveBehind(quorum, stale);

        await lost.Kill();
        // The restart ends its epoch if it leads already.
        await successor.Kill();
        await Start(stale, successor);

        await AssertElected(successor, stale, before);
    }

    [Fact]
    public async Task A_voter_that_is_upgraded_in_place_keeps_its_log_and_wins_with_the_vote_of_Kafka_3()
    {
        await using var quorum = new MixedQuorum(Kafka3, Kafka3, VoterKind.Ottla);
        var (stale, upgraded, lost) = (quorum.Voters[0], quorum.Voters[1], quorum.Voters[2]);
        await Start(quorum.Voters);
        var before = await LeaveBehind(quorum, stale);

        await lost.Kill();
        await upgraded.Kill();
        upgraded.Kind = VoterKind.Ottla;
        await Start(stale, upgraded);

        await AssertElected(upgraded, stale, before);
    }

    [Theory]
    [InlineData(Outage.Killed, Kafka3)]
    [InlineData(Outage.Killed, VoterKind.Ottla)]
    [InlineData(Outage.Hung, Kafka3)]
    public async Task A_Kafka_3_voter_grants_no_pre_vote_until_it_responds_again(Outage outage, VoterKind returnsAs)
    {
        await using var quorum = new MixedQuorum(VoterKind.Ottla, Kafka3, VoterKind.Ottla);
        var (ottla, kafka) = (quorum.Voters[0], quorum.Voters[1]);
        kafka.SetTimeout("election", _never);
        kafka.SetTimeout("fetch", _never);
        await Start(ottla, kafka);
        var before = await Replicate([ottla, kafka]);

        await AssertKeepsEpoch(ottla, outage, kafka);

        kafka.Kind = returnsAs;
        await kafka.RecoverFrom(outage);
        var after = await Replicate([ottla, kafka], beyond: before.HighWatermark);
        Assert.True(after.Epoch > before.Epoch, $"Epoch {after.Epoch} is not newer than epoch {before.Epoch}.");
    }

    /// <summary>A follower sends nothing over that connection, so no timeout closes it before the pre-vote.</summary>
    [Fact]
    public async Task A_hung_Kafka_3_voter_grants_no_pre_vote_over_a_connection_from_an_earlier_election()
    {
        await using var quorum = new MixedQuorum(VoterKind.Ottla, Kafka3, Kafka3);
        var (ottla, patient, late) = (quorum.Voters[0], quorum.Voters[1], quorum.Voters[2]);
        // This lets Ottla's voter campaign first, which opens the connection.
        patient.SetTimeout("election", TimeSpan.FromSeconds(8));
        await Start(ottla, patient);
        await Replicate([ottla, patient]);
        await late.Start();
        await Replicate(quorum.Voters);
        await ottla.Fail(Outage.Hung);
        await Replicate([patient, late]);
        await ottla.RecoverFrom(Outage.Hung);
        await Replicate(quorum.Voters);

        await AssertKeepsEpoch(ottla, Outage.Hung, patient, late);
    }

    [Fact]
    public async Task A_new_restarted_or_resumed_Ottla_voter_does_not_depose_a_Kafka_3_leader()
    {
        await using var quorum = new MixedQuorum(Kafka3, Kafka3, VoterKind.Ottla);
        var (kafkas, ottla) = (quorum.Voters.Take(2).ToList(), quorum.Voters[2]);
        var fetchTimeout = TimeSpan.FromSeconds(4);
        ottla.SetTimeout("fetch", fetchTimeout);
        // However slow the machine is, only Ottla's voter can then end the epoch.
        kafkas.ForEach(kafka => kafka.SetTimeout("fetch", _never));
        await Start(kafkas);
        var before = await Replicate(kafkas);

        await ottla.Start();
        await AssertSameLeadership();

        foreach (var outage in Enum.GetValues<Outage>())
        {
            await ottla.Fail(outage);
            await Task.Delay(fetchTimeout, TestContext.Current.CancellationToken);
            await ottla.RecoverFrom(outage);
            await AssertSameLeadership();
        }

        async Task AssertSameLeadership()
        {
            var after = await Replicate(quorum.Voters);
            Assert.Equal((before.Leader.Id, before.Epoch), (after.Leader.Id, after.Epoch));
        }
    }

    /// <summary>Kills a voter that has a part of the log, and lets the two others commit more records.</summary>
    private static async Task<Leadership> LeaveBehind(MixedQuorum quorum, VoterProcess stale)
    {
        await Replicate(quorum.Voters);
        await stale.Kill();
        VoterProcess[] others = [.. quorum.Voters.Except([stale])];
        var afterKill = await Replicate(others);
        return await Replicate(others, beyond: afterKill.HighWatermark);
    }

    /// <summary>Takes the majority away from an Ottla voter, which must not begin an election then.</summary>
    private static async Task AssertKeepsEpoch(VoterProcess ottla, Outage outage, params VoterProcess[] others)
    {
        foreach (var other in others)
            await other.Fail(outage);
        var (epoch, logLength) = (ottla.StoredEpoch, ottla.Log.Length);

        // This message follows five election timeouts, and so several rounds of pre-votes.
        await TestWait.Until(() => ottla.Log[logLength..].Contains("No leader of the metadata quorum"));

        Assert.Equal(epoch, ottla.StoredEpoch);
    }

    private static async Task AssertElected(VoterProcess winner, VoterProcess voter, Leadership before)
    {
        var after = await Replicate([winner, voter], beyond: before.HighWatermark);

        Assert.Equal(winner.Id, after.Leader.Id);
        Assert.True(after.Epoch > before.Epoch, $"Epoch {after.Epoch} is not newer than epoch {before.Epoch}.");
    }
}
