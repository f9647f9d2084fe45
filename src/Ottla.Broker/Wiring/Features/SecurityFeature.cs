using Ottla.Broker.Cluster;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>The APIs for authentication, ACLs, tokens and credentials.</summary>
internal sealed class SecurityFeature(NodeParts node, ControllerLink link) : BrokerFeature
{
    /// <summary>Served on the controller's listeners too.</summary>
    public override IEnumerable<Endpoint> Endpoints() =>
        [
            Serve.With<SaslHandshakeRequest, SaslHandshakeResponse, SaslHandshake>(new()),
            Serve.With<SaslAuthenticateRequest, SaslAuthenticateResponse, SaslAuthenticate>(new()),
            Serve.With<DescribeAclsRequest, DescribeAclsResponse, DescribeAcls>(new(node.PublishedMetadata)),
            Serve.ByController<CreateAclsRequest, CreateAclsResponse, CreateAcls>(link),
            Serve.ByController<DeleteAclsRequest, DeleteAclsResponse, DeleteAcls>(link),
            Serve.ByController<CreateDelegationTokenRequest, CreateDelegationTokenResponse, CreateDelegationToken>(
                link
            ),
            Serve.ByController<RenewDelegationTokenRequest, RenewDelegationTokenResponse, RenewDelegationToken>(link),
            Serve.ByController<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, ExpireDelegationToken>(
                link
            ),
            Serve.With<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribeDelegationToken>(
                new(node.PublishedMetadata, node.Security.TokenSecret)
            ),
            Serve.With<
                DescribeUserScramCredentialsRequest,
                DescribeUserScramCredentialsResponse,
                DescribeUserScramCredentials
            >(new(node.PublishedMetadata)),
            Serve.ByController<
                AlterUserScramCredentialsRequest,
                AlterUserScramCredentialsResponse,
                AlterUserScramCredentials
            >(link),
        ];
}
