using Ottla.Cli.Options;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Groups;

/// <summary>Which groups `--list` shows: those in some states, or of some types.</summary>
internal sealed class GroupFilter
{
    private static readonly string[] _allStates =
    [
        "Empty",
        "PreparingRebalance",
        "Dead",
        "CompletingRebalance",
        "Stable",
        "Assigning",
        "Reconciling",
    ];

    private static readonly string[] _allTypes = ["Consumer", "Classic"];

    /// <exception cref="UsageException">There is no such state or type.</exception>
    public GroupFilter(ConsumerGroupsOptions options, ParsedOptions given)
    {
        States = given.Text(options.State) is { } states ? Parse(states, _allStates, "state", "states") : [];
        Types = given.Text(options.Type) is { } types ? Parse(types, _allTypes, "types", "types") : [];
    }

    /// <summary>The states to list. Empty means all.</summary>
    public IReadOnlyList<string> States { get; }

    /// <summary>The types to list. Empty means all.</summary>
    public IReadOnlyList<string> Types { get; }

    /// <summary>Lists consumer groups, excluding share, streams and Kafka Connect groups.</summary>
    public static async Task<IReadOnlyList<GroupListing>> ListConsumerGroups(
        AdminClient admin,
        IReadOnlyList<string> states,
        IReadOnlyList<string> types,
        CliContext context
    )
    {
        var groups = await ListedGroups.Read(admin, states, types, context);
        return [.. groups.Where(group => HasConsumerProtocol(group) && HasConsumerType(group))];

        // A group that only commits offsets has no protocol type, and older brokers report no group type.
        static bool HasConsumerProtocol(GroupListing group) => group.ProtocolType is "" or "consumer";
        static bool HasConsumerType(GroupListing group) =>
            group.Type.Length == 0 || _allTypes.Contains(Capitalize(group.Type));
    }

    public static string Capitalize(string type) =>
        type.Length == 0 ? "" : char.ToUpperInvariant(type[0]) + type[1..].ToLowerInvariant();

    /// <summary>Parses a comma-separated list, ignoring case, into the canonical spellings.</summary>
    /// <exception cref="UsageException">An item is unknown.</exception>
    public static List<string> Parse(string text, string[] known, string listName, string pluralName)
    {
        var found = new List<string>();
        foreach (var word in JavaSyntax.Split(text, ','))
        {
            found.Add(
                Array.Find(known, k => k.Equals(word.Trim(), StringComparison.OrdinalIgnoreCase))
                    ?? throw new UsageException(
                        $"Invalid {listName} list '{text}'. Valid {pluralName} are: {string.Join(", ", known)}"
                    )
            );
        }

        return found;
    }
}
