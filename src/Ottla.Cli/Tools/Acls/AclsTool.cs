using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Acls;

/// <summary>`ottla acls`: lists, adds and removes access control lists.</summary>
/// <remarks>As in Apache Kafka's tool, cluster errors are printed on standard output.</remarks>
internal sealed class AclsTool : OptionTool
{
    private readonly AclsOptions _aclOptions;

    public AclsTool()
    {
        _aclOptions = new AclsOptions(Parser);
        AddOutputOption();
    }

    protected override string Purpose => "This tool helps to manage acls on kafka.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        _aclOptions.Validate(options);
        var selection = new AclSelection(_aclOptions, options);
        try
        {
            var servers = options.Text(_aclOptions.BootstrapServer) ?? options.Text(_aclOptions.BootstrapController)!;
            var connectsToControllers = options.Has(_aclOptions.BootstrapController);
            using var admin = Clients.CreateAdmin(
                servers,
                options.Text(_aclOptions.CommandConfig),
                context,
                connectsToControllers
            );
            if (options.Has(_aclOptions.Explain))
                await AclExplanation.Print(admin, selection, _aclOptions, options, context);
            else if (options.Has(_aclOptions.List))
                await List(admin, selection, options, context);
            else if (options.Has(_aclOptions.Add))
                await Add(admin, selection, options, context);
            else
                await Remove(admin, selection, options, context);
            return 0;
        }
        catch (BrokerException failure)
        {
            context.Out.WriteLine($"Error while executing ACL command: {Failures.FormatWithExceptionName(failure)}");
        }
        catch (ToolException invalid)
        {
            context.Out.WriteLine($"Error while executing ACL command: {invalid.Message}");
        }

        return 1;
    }

    private async Task List(AdminClient admin, AclSelection selection, ParsedOptions options, CliContext context)
    {
        var resources = selection.Resources();
        if (resources.Count == 0)
            resources = [new AclResource(AclResourceType.Any, null, AclPatternType.Any)];

        var found = new List<Acl>();
        foreach (var resource in resources)
            found.AddRange(await admin.Acls.List(new Acl(resource, AclEntry.Any), context.Cancelled));

        var principals = options.All(_aclOptions.Principal);
        if (principals.Count == 0)
            Print("Current ACLs for resource", found, context.Out);
        foreach (var principal in principals)
        {
            context.Out.WriteLine($"ACLs for principal `{principal}`");
            Print("Current ACLs for resource", found.Where(acl => acl.Entry.Principal == principal), context.Out);
        }
    }

    private async Task Add(AdminClient admin, AclSelection selection, ParsedOptions options, CliContext context)
    {
        if (!options.Has(_aclOptions.AllowPrincipal) && !options.Has(_aclOptions.DenyPrincipal))
            throw new UsageException(
                "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs."
            );
        foreach (var (resource, entries) in selection.Entries())
        {
            var existingAcls = await admin.Acls.List(new Acl(resource, AclEntry.Any), context.Cancelled);
            var existing = existingAcls.Select(acl => acl.Entry).ToHashSet();
            foreach (var entry in entries.Where(existing.Contains))
                context.Out.WriteLine($"Acl (pattern={Format(resource)}, entry={Format(entry)}) already exists.");
            Acl[] missing =
            [
                .. entries.Where(entry => !existing.Contains(entry)).Select(entry => new Acl(resource, entry)),
            ];
            if (missing.Length == 0)
                continue;
            Print("Adding ACLs for resource", missing, context.Out);
            await admin.Acls.Create(missing, context.Cancelled);
        }
    }

    private async Task Remove(AdminClient admin, AclSelection selection, ParsedOptions options, CliContext context)
    {
        foreach (var (resource, entries) in selection.Entries())
        {
            var filter = $"resource filter `{Format(resource)}`";
            var question =
                entries.Count == 0
                    ? $"Are you sure you want to delete all ACLs for {filter}? (y/n)"
                    : $"Are you sure you want to remove ACLs: {string.Concat(entries.Select(e => $"\n \t{Format(e)}"))} from {filter}? (y/n)";
            if (!options.Has(_aclOptions.Force) && !await Confirm(question, context))
                continue;
            var entryFilters = entries.Count == 0 ? [AclEntry.Any] : entries;
            await admin.Acls.Delete([.. entryFilters.Select(entry => new Acl(resource, entry))], context.Cancelled);
        }
    }

    private static async Task<bool> Confirm(string question, CliContext context)
    {
        context.Out.WriteLine(question);
        context.Flush();
        var reply = await context.InputLines.ReadText(context.Cancelled)
            ?? throw new ToolException("no input to confirm the removal: use --force to skip the prompt");
        return reply.Trim().Equals("y", StringComparison.OrdinalIgnoreCase);
    }

    private static void Print(string heading, IEnumerable<Acl> acls, TextWriter output)
    {
        foreach (var resource in acls.GroupBy(acl => acl.Resource))
        {
            output.WriteLine($"{heading} `{Format(resource.Key)}`: ");
            foreach (var acl in resource.Distinct())
                output.WriteLine($"\t{Format(acl.Entry)}");
            output.WriteLine();
        }
    }

    private static string Format(AclResource resource) =>
        $"ResourcePattern(resourceType={UpperName.Of(resource.Type)}, name={resource.Name}, patternType={UpperName.Of(resource.Pattern)})";

    private static string Format(AclEntry entry) =>
        $"(principal={entry.Principal}, host={entry.Host}, operation={UpperName.Of(entry.Operation)}, permissionType={UpperName.Of(entry.Permission)})";
}
