using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Warnings;

/// <summary>Lists groups for a tool, and warns if a coordinator is known to be missing.</summary>
internal static class ListedGroups
{
    public static async Task<IReadOnlyList<GroupListing>> Read(
        AdminClient admin,
        IReadOnlyCollection<string> states,
        IReadOnlyCollection<string> types,
        CliContext context
    )
    {
        var list = await admin.Groups.ListWithCoverage(states, types, context.Cancelled);
        if (list.IsPartial)
            context.Warn($"groups may be missing, because {list.Reason}");
        return list.Groups;
    }
}
