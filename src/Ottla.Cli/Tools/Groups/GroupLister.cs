using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Groups;

/// <summary>Lists and selects groups of one type, for the share and streams group tools.</summary>
/// <param name="type">The protocol's name of the type, such as `share` or `streams`.</param>
/// <param name="states">The valid states of this type.</param>
internal sealed class GroupLister(string type, params string[] states)
{
    /// <summary>Parses the value of `--list --state`. An empty result means all states.</summary>
    /// <exception cref="UsageException">There is no such state.</exception>
    public IReadOnlyList<string> ParseStates(string? text) =>
        text is null ? [] : GroupFilter.Parse(text, states, "state", "states");

    public async Task<IReadOnlyList<GroupListing>> List(
        AdminClient admin,
        IReadOnlyList<string> inStates,
        CliContext context
    )
    {
        var groups = await ListedGroups.Read(admin, inStates, [type], context);
        return [.. groups.Where(group => group.Type.Equals(type, StringComparison.OrdinalIgnoreCase))];
    }

    /// <summary>The group IDs selected by --group or --all-groups.</summary>
    public async Task<IReadOnlyList<string>> SelectedGroups(
        AdminClient admin,
        ParsedOptions options,
        Option allGroupsOption,
        Option groupOption,
        CliContext context
    )
    {
        if (!options.Has(allGroupsOption))
            return [.. options.All(groupOption).Distinct()];

        var groups = await List(admin, [], context);
        return [.. groups.Select(group => group.Id)];
    }

    /// <summary>`--list`, with `--state` or without.</summary>
    public async Task Print(AdminClient admin, ParsedOptions options, Option state, CliContext context)
    {
        var groups = await List(admin, ParseStates(options.Text(state)), context);
        if (!options.Has(state))
        {
            Table.WriteNames("GROUP", groups.Select(group => group.Id), context);
            return;
        }

        var table = new Table(("GROUP", 15), ("STATE", 15));
        foreach (var group in groups)
            table.Add(group.Id, group.State);
        table.Write(context);
    }
}
