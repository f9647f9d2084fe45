using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Registry;

namespace Ottla.Broker.Handlers;

/// <summary>Envelope, key 58, version 0, on a broker's listener: a message from the schema registry of another broker.</summary>
/// <remarks>Kafka's brokers do not serve this key, so ApiVersions does not list it, and any other content closes the connection.</remarks>
internal sealed class RegistryEnvelope(Func<RegistryService> registry) : IHandler<EnvelopeRequest, EnvelopeResponse>
{
    public static VersionRange Versions => new(0, 0);

    public async ValueTask<EnvelopeResponse?> Handle(EnvelopeRequest request, RequestContext context)
    {
        context.IsOfNode = true;
        return new() { ResponseData = await registry().ServePeer(request.RequestData, context.Ending).ConfigureAwait(false) };
    }
}
