using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;

namespace Ottla.Console.Access;

/// <param name="Type">
/// A name of <see cref="AclResourceType"/>, such as `Topic`. Operation and Permission are enum names too.
/// </param>
/// <param name="Pattern">`Literal` or `Prefixed`.</param>
internal sealed record AclRow(
    string Type,
    string Name,
    string Pattern,
    string Principal,
    string Host,
    string Operation,
    string Permission
);

/// <summary>Lists, creates and deletes ACLs with DescribeAcls, CreateAcls and DeleteAcls.</summary>
internal sealed class AclsApi(ConsoleCluster cluster)
{
    private static readonly Acl _matchAll = new(
        new AclResource(AclResourceType.Any, null, AclPatternType.Any),
        AclEntry.Any
    );

    /// <summary>The operations that brokers check on a type of resource, besides All.</summary>
    private static readonly Dictionary<string, string[]> _operations = new()
    {
        ["Topic"] = ["Read", "Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "AlterConfigs"],
        ["Group"] = ["Read", "Delete", "Describe", "DescribeConfigs", "AlterConfigs"],
        ["TransactionalId"] = ["Write", "Describe", "TwoPhaseCommit"],
        ["Cluster"] =
        [
            "Create",
            "Alter",
            "Describe",
            "ClusterAction",
            "DescribeConfigs",
            "AlterConfigs",
            "IdempotentWrite",
        ],
    };

    public Task<Listing<AclRow>> List(HttpRequest request, CancellationToken cancellation) =>
        Listing.Of(ListAll(cancellation));

    public async Task<string> Create(AclRow acl, CancellationToken cancellation)
    {
        if (ExplainIneffectiveAcl(acl) is { } reason)
            throw new RefusedException(reason);
        await cluster.Admin.Acls.Create([ToAcl(acl)], cancellation).ConfigureAwait(false);
        return $"Added ACL: {FormatAcl(acl)}.";
    }

    public async Task<string> Delete(AclRow acl, CancellationToken cancellation)
    {
        var deleted = await cluster.Admin.Acls.Delete([ToAcl(acl)], cancellation).ConfigureAwait(false);
        return deleted.Count == 0
            ? throw new RefusedException("That ACL does not exist.")
            : $"Deleted ACL: {FormatAcl(acl)}.";
    }

    /// <summary>
    /// Explains why an ACL would not match what its author intends, although the brokers would store it. Returns null
    /// for a sound ACL.
    /// </summary>
    internal static string? ExplainIneffectiveAcl(AclRow acl)
    {
        var parts = acl.Principal.Split(':', 2);
        var isWellFormed = parts.Length == 2 && Array.TrueForAll(parts, part => part.Length > 0 && part == part.Trim());
        if (!isWellFormed)
            return "The principal needs a type and a name without surrounding spaces, such as User:alice.";
        var (type, name) = (parts[0], parts[1]);
        if (type != "User" && type.Equals("User", StringComparison.OrdinalIgnoreCase))
            return $"Write the principal as User:{name}.";
        if (type is not ("User" or "Group"))
            return $"No client has the principal type {type}. Write User:{name}, or Group:{name} for a token's group.";
        if (!IsHostPattern(acl.Host))
            return "The host must be an IP address such as 127.0.0.1, or * for all. Names and patterns never match.";
        if (name != "*" && name.EndsWith('*'))
            return "Principals have no patterns. Name one user, or all users with User:*.";
        if (name.Contains("User:", StringComparison.Ordinal))
            return "An ACL has one principal, with its type written once, such as User:alice.";
        return ExplainIneffectiveResource(acl);
    }

    private static string? ExplainIneffectiveResource(AclRow acl)
    {
        var isChecked = !_operations.TryGetValue(acl.Type, out var operations) || operations.Contains(acl.Operation);
        if (!isChecked && acl.Operation != nameof(AclOperation.All))
            return $"A {acl.Type} has no operation {acl.Operation}. Choose one of {string.Join(", ", operations!)}.";
        if (acl is { Name: "*", Pattern: nameof(AclPatternType.Literal) })
            return null;
        if (acl.Name.Contains('*', StringComparison.Ordinal))
            return "Only the literal name * is a wildcard. To match the beginning of names, enter it without * and select Prefixed.";
        if (acl.Type == nameof(AclResourceType.Topic) && acl.Name.AsSpan().ContainsAny(", ;"))
            return "An ACL names one topic or prefix, without spaces. Add an ACL for each.";
        return null;
    }

    /// <summary>Brokers match no client to a name, to 0.0.0.0, or to a short form such as 127.1.</summary>
    private static bool IsHostPattern(string host)
    {
        var parts = host.Split('/');
        if (!IPAddress.TryParse(parts[0], out var address))
            return host == "*";
        var isCanonical = address.AddressFamily == AddressFamily.InterNetworkV6 || address.ToString() == parts[0];
        var isUnspecified = address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
        return isCanonical && (parts.Length == 1 ? !isUnspecified : IPNetwork.TryParse(host, out _));
    }

    private static string FormatAcl(AclRow acl) =>
        $"{acl.Principal} {(acl.Permission == nameof(AclPermission.Deny) ? "may not" : "may")} {acl.Operation} "
        + $"{acl.Type} {acl.Name}{(acl.Pattern == nameof(AclPatternType.Prefixed) ? "..." : "")}"
        + (acl.Host == "*" ? "" : $" from {acl.Host}");

    private static Acl ToAcl(AclRow acl) =>
        new(
            new AclResource(ParseEnum<AclResourceType>(acl.Type), acl.Name, ParseEnum<AclPatternType>(acl.Pattern)),
            new AclEntry(
                acl.Principal,
                acl.Host,
                ParseEnum<AclOperation>(acl.Operation),
                ParseEnum<AclPermission>(acl.Permission)
            )
        );

    /// <summary>Accepts only names, because Enum.Parse would turn a number into an undefined value.</summary>
    private static T ParseEnum<T>(string name)
        where T : struct, Enum
    {
        // Any and Match are valid only in filters.
        var isValid = Enum.GetNames<T>().Contains(name) && name is not ("Any" or "Match" or "Unknown");
        return isValid ? Enum.Parse<T>(name) : throw new RefusedException($"Invalid value in the ACL: {name}.");
    }

    private async Task<IEnumerable<AclRow>> ListAll(CancellationToken cancellation) =>
        (await cluster.Admin.Acls.List(_matchAll, cancellation).ConfigureAwait(false)).Select(acl => new AclRow(
            acl.Resource.Type.ToString(),
            acl.Resource.Name ?? "",
            acl.Resource.Pattern.ToString(),
            acl.Entry.Principal ?? "",
            acl.Entry.Host ?? "",
            acl.Entry.Operation.ToString(),
            acl.Entry.Permission.ToString()
        ));
}
