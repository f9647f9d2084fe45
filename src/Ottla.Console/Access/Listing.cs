using Ottla.Client;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Access;

/// <summary>The rows of a table in the web console, or the reason why the table cannot be shown.</summary>
/// <param name="Left">The number of rows that were omitted.</param>
/// <param name="Without">Why the listing is unavailable, or null if it is available.</param>
internal sealed record Listing<T>(T[] Rows, int Left, string? Without);

/// <summary>
/// Builds listings. An unsupported, disabled or unauthorized API gives an empty listing with a reason, not an error.
/// </summary>
internal static class Listing
{
    private const int RowsMax = 5_000;

    public static async Task<Listing<T>> Of<T>(Task<IEnumerable<T>> rows)
    {
        try
        {
            var all = (await rows.ConfigureAwait(false)).ToList();
            return new Listing<T>([.. all.Take(RowsMax)], Left: Math.Max(0, all.Count - RowsMax), Without: null);
        }
        catch (BrokerException refused) when (refused.Code is ErrorCode.SecurityDisabled)
        {
            return new Listing<T>([], 0, "The brokers have no authorizer, so every client is allowed every operation.");
        }
        catch (BrokerException refused) when (refused.Code is ErrorCode.ClusterAuthorizationFailed)
        {
            return new Listing<T>(
                [],
                0,
                "You are not authorized to see this. It requires Describe or DescribeConfigs on the cluster."
            );
        }
        catch (BrokerException refused) when (refused.Code is ErrorCode.UnsupportedVersion)
        {
            return new Listing<T>([], 0, refused.Message);
        }
    }
}
