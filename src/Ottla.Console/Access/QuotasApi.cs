using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;

namespace Ottla.Console.Access;

/// <param name="Type">`user`, `client-id` or `ip`.</param>
/// <param name="Name">Null is every one without a limit of his own.</param>
internal sealed record PartRow(string Type, string? Name);

internal sealed record QuotaRow(PartRow[] Entity, IReadOnlyDictionary<string, double> Limits);

/// <param name="Limits">The new ones; null takes a limit away, and one that is not named stays.</param>
internal sealed record QuotaRequest(PartRow[] Entity, Dictionary<string, double?> Limits);

/// <summary>What users, client ids and addresses may use: DescribeClientQuotas, AlterClientQuotas.</summary>
internal sealed class QuotasApi(ConsoleCluster cluster)
{
    /// <summary>Whose limits there can be; a question names the parts that its answers consist of.</summary>
    private static readonly string[][] _kinds = [["user"], ["client-id"], ["user", "client-id"], ["ip"]];

    public Task<Listing<QuotaRow>> List(HttpRequest request, CancellationToken cancellation) => Listing.Of(All(cancellation));

    public async Task<string> Alter(QuotaRequest request, CancellationToken cancellation)
    {
        if (request.Entity.Length == 0) throw new RefusedException("A quota needs a user, a client ID or an IP address.");
        await cluster.Admin.Quotas.Alter([.. request.Entity.Select(part => new QuotaEntity(part.Type, part.Name))], request.Limits, cancellation).ConfigureAwait(false);
        var whose = string.Join(" with ", request.Entity.Select(part => part.Name is null ? $"default {part.Type}" : $"{part.Type} {part.Name}"));
        return request.Limits.Values.All(limit => limit is null) ? $"Deleted the quotas of {whose}." : $"Saved the quotas of {whose}.";
    }

    private async Task<IEnumerable<QuotaRow>> All(CancellationToken cancellation)
    {
        var answers = await Task.WhenAll(_kinds.Select(kind =>
            cluster.Admin.Quotas.Describe([.. kind.Select(type => new QuotaFilter(new QuotaEntity(type, null), Any: true))], cancellation))).ConfigureAwait(false);
        return answers.SelectMany(answer => answer).Select(quota => new QuotaRow([.. quota.Entity.Select(part => new PartRow(part.Type, part.Name))], quota.Limits));
    }
}
