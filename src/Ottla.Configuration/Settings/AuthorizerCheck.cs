using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Settings;

/// <summary>An authorizer is asked for, and there is none yet: the node starts only where everybody is let in anyway.</summary>
public static class AuthorizerCheck
{
    private const string Name = "authorizer.class.name";

    private const string Standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    /// <summary>Who comes by a listener without authentication.</summary>
    private const string Anybody = "User:ANONYMOUS";

    /// <summary>Whether Apache Kafka would apply the cluster's ACLs to this node's clients, all of which are anonymous.</summary>
    public static bool NeedsAclEnforcement(StaticConfig config) =>
        !string.IsNullOrWhiteSpace(config[Name]) && !(config["super.users"] ?? "").Split(';', StringSplitOptions.TrimEntries).Contains(Anybody);

    internal static void Judge(StaticConfig config, Findings findings)
    {
        if (string.IsNullOrWhiteSpace(config[Name])) return;
        if (NeedsAclEnforcement(config) && config["allow.everyone.if.no.acl.found"]?.Trim() != "true")
            findings.Refuse(Name, "ACLs are not supported yet, so any client could do what this authorizer denies. Remove the setting only if the network is trusted");
        else if (config[Name]!.Trim() != Standard)
            findings.Refuse(Name, "Ottla cannot run this Java class, so any client could do what it denies. Remove the setting only if the network is trusted");
    }
}
