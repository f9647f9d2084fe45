using Microsoft.Extensions.Logging;
using Ottla.Runtime.Logging;
using Ottla.Runtime.Network;

namespace Ottla.NodeStartup;

/// <summary>Logs once a minute while the node's lookups of host names are slow.</summary>
internal sealed partial class SlowLookupLog(ILogger log)
{
    private readonly SparseLog _limit = new(TimeProvider.System, TimeSpan.FromMinutes(1));

    public void Report(SlowLookup lookup)
    {
        if (_limit.MaySay(out _))
            LogSlowLookup(log, lookup);
    }

    [LoggerMessage(
        EventId = 44,
        Level = LogLevel.Warning,
        Message = "DNS is slow on this node: {Lookup}. A first connection to a host waits that long, and later ones "
            + "use its previous address meanwhile. "
            + SlowLookup.Remedy
    )]
    private static partial void LogSlowLookup(ILogger logger, SlowLookup lookup);
}
