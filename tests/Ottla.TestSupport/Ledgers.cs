using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Runtime;
using Ottla.Runtime.Capacity;

namespace Ottla.TestSupport;

public static class Ledgers
{
    public static MemoryLedger Unlimited() => MemoryLedger.CreateUnlimited(TimeProvider.System);

    public static MemoryLedger OfHeap(long bytes, TimeProvider? time = null, ILogger? log = null) =>
        new(new MemoryBudget(bytes), time ?? TimeProvider.System, log ?? NullLogger.Instance);
}
