using Ottla.Configuration.Definitions;

namespace Ottla.Configuration.Catalogs;

/// <summary>
/// The quota configs of users, client IDs and IP addresses (AlterClientQuotas, KIP-546). A quota that is not set is
/// unlimited.
/// </summary>
public static class QuotaConfigs
{
    private static ConfigCatalog? _clients;
    private static ConfigCatalog? _ips;

    /// <summary>The quotas for users, client IDs and their combinations.</summary>
    public static ConfigCatalog OfClients => _clients ??= new("client quota", ClientTable);

    public static ConfigCatalog OfIps => _ips ??= new("ip quota", IpTable);

    /// <remarks>
    /// The columns are the name, type, default, valid values and importance, as in Kafka's documentation.
    /// <see cref="Definitions.CatalogTable"/> has the notation for valid values, such as `1..` for a minimum and
    /// `{a|b}` for a choice.
    /// </remarks>
    private const string ClientTable = """
        producer_byte_rate       double null 0.. medium
        consumer_byte_rate       double null 0.. medium
        request_percentage       double null 0.. medium
        controller_mutation_rate double null 0.. medium
        """;

    private const string IpTable = """
        connection_creation_rate double null 0.. medium
        """;
}
