using Ottla.Runtime.Network;
using Ottla.Runtime.Platform;

namespace Ottla.Client;

/// <summary>The network, clock and randomness of a <see cref="KafkaClient"/>. The simulator supplies its own.</summary>
/// <param name="Transport">Null lets the client create and dispose a transport of its own.</param>
internal sealed record ClientPlatform(ITransport? Transport, TimeProvider Time, Func<Random> NewRandom)
{
    public static ClientPlatform System { get; } = new(Transport: null, TimeProvider.System, Machine.NewRandom);
}
