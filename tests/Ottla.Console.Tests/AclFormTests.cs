using Ottla.Console.Access;

namespace Ottla.Console.Tests;

public sealed class AclFormTests
{
    [Theory]
    [InlineData("User:alice", "orders", "Prefixed", true)]
    [InlineData("User:*", "*", "Literal", true)]
    [InlineData("Group:sales team", "orders", "Literal", true)]
    [InlineData("User:", "orders", "Literal", false)]
    [InlineData("User: alice", "orders", "Literal", false)]
    [InlineData("user:alice", "orders", "Literal", false)]
    [InlineData("User:app-*", "orders", "Literal", false)]
    [InlineData("User:alice", "orders*", "Literal", false)]
    [InlineData("User:alice", "*", "Prefixed", false)]
    [InlineData("User:User:bob", "orders", "Literal", false)]
    [InlineData("User:alice,User:bob", "orders", "Literal", false)]
    [InlineData("User:alice", "orders,prices", "Literal", false)]
    public void An_acl_that_would_not_match_what_it_seems_to_is_refused(
        string principal,
        string name,
        string pattern,
        bool isAccepted
    ) =>
        Assert.Equal(
            isAccepted,
            AclsApi.ExplainIneffectiveAcl(new("Topic", name, pattern, principal, "*", "Read", "Allow")) is null
        );

    [Theory]
    [InlineData("Topic", "Read", "0.0.0.0/0", true)]
    [InlineData("Group", "All", "::1", true)]
    [InlineData("Topic", "Read", "0.0.0.0", false)]
    [InlineData("Topic", "Read", "::", false)]
    [InlineData("Group", "Write", "*", false)]
    public void A_host_or_an_operation_that_never_occurs_is_refused(
        string type,
        string operation,
        string host,
        bool isAccepted
    ) =>
        Assert.Equal(
            isAccepted,
            AclsApi.ExplainIneffectiveAcl(new(type, "orders", "Literal", "User:bob", host, operation, "Deny")) is null
        );
}
