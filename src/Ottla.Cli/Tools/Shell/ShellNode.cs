using System.IO.Enumeration;

namespace Ottla.Cli.Tools.Shell;

/// <summary>A file or directory in the tree that `metadata-shell` shows.</summary>
internal abstract record ShellNode;

internal sealed record ShellFile(string Text) : ShellNode;

/// <param name="Children">
/// Created on demand, because a user may look at only one of a hundred thousand partitions.
/// </param>
internal sealed record ShellFolder(Func<IEnumerable<(string Name, ShellNode Node)>> Children) : ShellNode
{
    public ShellFolder(params (string Name, ShellNode Node)[] children)
        : this(() => children) { }

    public IEnumerable<(string Name, ShellNode Node)> SortedChildren =>
        Children().OrderBy(child => child.Name, StringComparer.Ordinal);

    /// <summary>
    /// Returns the nodes that match a path, which may contain the wildcards `*` and `?`, each with its own path.
    /// </summary>
    public IEnumerable<(string Path, ShellNode Node)> Find(string path)
    {
        var found = new List<(string Path, ShellNode Node)> { ("", this) };
        foreach (var part in path.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(part => part != "."))
        {
            found = [.. found.SelectMany(parent => MatchingChildren(parent.Path, parent.Node, part))];
        }

        return found;
    }

    private static IEnumerable<(string Path, ShellNode Node)> MatchingChildren(
        string parentPath,
        ShellNode parent,
        string pattern
    )
    {
        if (parent is not ShellFolder folder)
            yield break;
        foreach (var (name, child) in folder.SortedChildren)
        {
            if (FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false))
                yield return (parentPath.Length == 0 ? name : $"{parentPath}/{name}", child);
        }
    }
}
