using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Net;

namespace Ottla.Broker.Tests.Net;

internal static class Memory
{
    public static RequestMemory Of(long bytesMax, TimeProvider? time = null) =>
        new(bytesMax, Ledgers.Unlimited(), time ?? TimeProvider.System, NullLogger.Instance);
}
