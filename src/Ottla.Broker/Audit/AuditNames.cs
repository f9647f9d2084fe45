using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;
using Ottla.Security.Sasl;

namespace Ottla.Broker.Audit;

/// <summary>The names by which the audit log and the history refer to the same thing.</summary>
internal static class AuditNames
{
    public static string OfConfigs(ConfigResourceType type, string name) =>
        $"{type}:{(name.Length == 0 ? "<default>" : Quote.Of(name))}";

    /// <summary>
    /// Such as <c>Quota:client-id=app,user=alice</c>. The parts are sorted, so their order does not matter.
    /// </summary>
    public static string OfQuotas(IEnumerable<(string Type, string? Name)> parts) =>
        "Quota:"
        + string.Join(
            ',',
            parts.Select(part => $"{part.Type}={part.Name ?? "<default>"}").Order(StringComparer.Ordinal)
        );

    public static string OfMechanism(sbyte mechanism) =>
        mechanism == ScramHash.Sha512.Code ? "SCRAM-SHA-512" : "SCRAM-SHA-256";
}
