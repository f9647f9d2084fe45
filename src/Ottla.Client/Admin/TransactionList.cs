namespace Ottla.Client.Admin;

/// <summary>The transactional IDs of the coordinators that have responded.</summary>
/// <remarks>
/// ListTransactions has no error for a coordinator that is offline or moving, so only the metadata shows it. A user
/// who may not describe <see cref="StateTopic"/> never gets a <paramref name="Gap"/>.
/// </remarks>
/// <param name="Gap">A clause that says which coordinators are missing; null if none is known to be.</param>
internal sealed record TransactionList(IReadOnlyList<TransactionListing> Listings, string? Gap)
{
    public const string StateTopic = "__transaction_state";

    public static TransactionList Empty { get; } = new([], Gap: null);
}
