using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Coordinators;
using static Ottla.TestSupport.Coordinators.CoordinatorFixture;

namespace Ottla.Coordination.Tests;

/// <summary>Tests wall clock jumps. Stored timestamps follow the wall clock, but timeouts do not.</summary>
public sealed class SteppedClockTests : IAsyncDisposable
{
    private readonly CoordinatorFixture _fixture = new();

    public async ValueTask DisposeAsync() => await _fixture.DisposeAsync();

    [Theory]
    [InlineData(+365)]
    [InlineData(-365)]
    public async Task A_wall_clock_jump_does_not_affect_the_session_timeout(int days)
    {
        await _fixture.First.OnElected(0, new LeaderEpoch(1));
        var member = await _fixture.StableGroup(_fixture.First, "team");
        // The unused member ID expires before the session does, which makes the shard check its deadlines.
        var unused = await _fixture
            .First.Classic.Join(JoinOf("other"), V8 with { ApiVersion = 5 })
            .WaitAsync(TestWait.Timeout);
        Assert.Equal(ErrorCode.MemberIdRequired, unused.ErrorCode);
        _fixture.Time.WallClockShift = TimeSpan.FromDays(days);
        _fixture.Time.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(ErrorCode.None, await Heartbeat(member));
        _fixture.Time.Advance(TimeSpan.FromSeconds(59));
        Assert.Equal(ErrorCode.None, await Heartbeat(member));
        _fixture.Time.WallClockShift = TimeSpan.Zero;
        _fixture.Time.Advance(TimeSpan.FromSeconds(61));
        Assert.Equal(ErrorCode.UnknownMemberId, await Heartbeat(member));
    }

    [Fact]
    public async Task An_offset_committed_after_a_clock_jump_gets_the_new_wall_clock_time()
    {
        await _fixture.First.OnElected(0, new LeaderEpoch(1));
        _fixture.Time.WallClockShift = TimeSpan.FromDays(365);
        Assert.Equal(ErrorCode.None, await Commit(_fixture.First, "team", 7));
        // Trigger the next offset expiration check, which uses the adjusted wall clock.
        _fixture.Time.Advance(TimeSpan.FromMinutes(11));
        Assert.Equal(7, await Committed(_fixture.First, "team"));
    }

    private async Task<ErrorCode> Heartbeat(string member) =>
        (
            await _fixture
                .First.Classic.Heartbeat(
                    new HeartbeatRequest
                    {
                        GroupId = "team",
                        MemberId = member,
                        GenerationId = 1,
                    },
                    V8
                )
                .WaitAsync(TestWait.Timeout)
        ).ErrorCode;
}
