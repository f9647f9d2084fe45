using Ottla.Broker.Cluster;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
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
        Serve.With<DescribeAclsRequest, DescribeAclsResponse, DescribeAcls>(new()),
        Serve.With<CreateAclsRequest, CreateAclsResponse, CreateAcls>(new()),
        Serve.With<DeleteAclsRequest, DeleteAclsResponse, DeleteAcls>(new()),
        Serve.With<CreateDelegationTokenRequest, CreateDelegationTokenResponse, CreateDelegationToken>(new()),
        Serve.With<RenewDelegationTokenRequest, RenewDelegationTokenResponse, RenewDelegationToken>(new()),
        Serve.With<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, ExpireDelegationToken>(new()),
        Serve.With<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribeDelegationToken>(new()),
        Serve.With<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, DescribeUserScramCredentials>(new(node.Cluster)),
        Serve.ByController<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AlterUserScramCredentials>(link),
    ];

    public override string? WhyCannotStart(MetadataImage image) =>
        image.Security.Acls.Count > 0 && AuthorizerCheck.NeedsAclEnforcement(node.Settings.Config.Static)
            ? $"The cluster has {image.Security.Acls.Count} ACLs, which Ottla does not enforce: any client could do what they deny. "
                + "Run Apache Kafka on this node, or remove authorizer.class.name to accept that."
            : null;
}
