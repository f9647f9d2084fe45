using System.Runtime.CompilerServices;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Records which leaders have responded to this broker's fetches, so that the failure detector can save their pings.
/// </summary>
/// <remarks>Thread-safe. A response that is missed in a race only costs a ping.</remarks>
internal sealed class LeaderResponses
{
    private readonly Dictionary<int, StrongBox<bool>> _flagsByLeader = [];

    /// <summary>Returns the flag that a leader's fetchers set after each response.</summary>
    public StrongBox<bool> FlagOf(int leader)
    {
        lock (_flagsByLeader)
        {
            if (!_flagsByLeader.TryGetValue(leader, out var flag))
                _flagsByLeader[leader] = flag = new StrongBox<bool>();
            return flag;
        }
    }

    /// <summary>Returns the leaders that have responded since the last call.</summary>
    public List<BrokerId> Take()
    {
        List<BrokerId> leaders = [];
        lock (_flagsByLeader)
        {
            foreach (var (leader, flag) in _flagsByLeader)
            {
                if (Interlocked.Exchange(ref flag.Value, false))
                    leaders.Add(new BrokerId(leader));
            }
        }

        return leaders;
    }
}
