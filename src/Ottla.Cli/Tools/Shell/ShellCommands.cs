namespace Ottla.Cli.Tools.Shell;

/// <summary>The commands of `metadata-shell`. Paths are relative to the current directory.</summary>
internal sealed class ShellCommands(ShellFolder root, TextWriter output)
{
    private static readonly (string Usage, string Description)[] _interactiveCommands =
    [
        ("cat FILE...", "print the contents of files"),
        ("cd [FOLDER]", "change the directory"),
        ("exit", "exit the shell (also quit or Ctrl-D)"),
        ("find [PATH]...", "list everything under a path"),
        ("help", "print this list"),
        ("ls [PATH]...", "list the contents of directories"),
        ("pwd", "print the current directory"),
        ("tree [PATH]...", "print everything under a path, with contents"),
    ];

    /// <summary>Has no leading slash, so the root is the empty string.</summary>
    private string _currentDirectory = "";

    /// <summary>Runs one command. Returns false if the shell should exit.</summary>
    /// <param name="isInteractive">Whether the interactive commands, such as cd, pwd and exit, are available.</param>
    public bool Run(IReadOnlyList<string> words, bool isInteractive)
    {
        var paths = words.Skip(1).ToList();
        switch (words[0])
        {
            case "cat":
                foreach (var path in paths)
                    ForEachMatch("cat", path, Cat, "No such file or directory.");
                break;
            case "ls":
                foreach (var path in paths.DefaultIfEmpty(""))
                    ForEachMatch("ls", path, List, "no such file or directory.");
                break;
            case "find":
                foreach (var path in paths.DefaultIfEmpty(""))
                    ForEachMatch("find", path, Find, "no such file or directory.");
                break;
            case "tree":
                foreach (var path in paths.DefaultIfEmpty(""))
                    ForEachMatch("tree", path, (_, node) => Tree(node, 0), "no such file or directory.");
                break;
            case "quit" or "exit" when isInteractive:
                return false;
            case "pwd" when isInteractive:
                output.WriteLine($"/{_currentDirectory}");
                break;
            case "cd" when isInteractive:
                ChangeDirectory(paths.Count > 0 ? paths[0] : "/");
                break;
            case "help" or "man" when isInteractive:
                foreach (var (name, description) in _interactiveCommands)
                    output.WriteLine($"{name, -18}{description}");
                break;
            default:
                var interactiveNames = _interactiveCommands.Select(c => $"'{c.Usage.Split(' ')[0]}'");
                var choices = isInteractive ? string.Join(", ", interactiveNames) : "'cat', 'find', 'ls', 'tree'";
                output.WriteLine($"invalid choice: '{words[0]}' (choose from {choices})");
                break;
        }

        return true;
    }

    private void ForEachMatch(string command, string path, Action<string, ShellNode> action, string notFoundMessage)
    {
        var found = root.Find(ResolvePath(path)).ToList();
        if (found.Count == 0)
            output.WriteLine($"{command}: {path}: {notFoundMessage}");
        var hasWildcards = path.Contains('*', StringComparison.Ordinal) || path.Contains('?', StringComparison.Ordinal);
        foreach (var (matchedPath, node) in found)
            action(hasWildcards ? matchedPath : path, node);
    }

    private void Cat(string path, ShellNode node) =>
        output.WriteLine(node is ShellFile file ? file.Text : $"cat: {path}: Is a directory");

    private void List(string path, ShellNode node)
    {
        if (node is not ShellFolder folder)
            output.WriteLine(path);
        else
            foreach (var (name, _) in folder.SortedChildren)
                output.WriteLine(name);
    }

    private void Find(string path, ShellNode node)
    {
        if (path.Length > 0)
            output.WriteLine(path);
        if (node is not ShellFolder folder)
            return;
        foreach (var (name, child) in folder.SortedChildren)
            Find(path.Length == 0 ? name : $"{path.TrimEnd('/')}/{name}", child);
    }

    private void Tree(ShellNode node, int depth)
    {
        var indent = new string(' ', 2 * depth);
        if (node is ShellFile file)
            output.WriteLine(indent + file.Text);
        if (node is not ShellFolder folder)
            return;
        foreach (var (name, child) in folder.SortedChildren)
        {
            output.WriteLine($"{indent}{name}:");
            Tree(child, depth + 1);
        }
    }

    private void ChangeDirectory(string path)
    {
        var directory = ResolvePath(path);
        if (root.Find(directory).Any(found => found.Node is ShellFolder))
            _currentDirectory = directory;
        else
            output.WriteLine($"cd: {path}: no such directory.");
    }

    private string ResolvePath(string path)
    {
        var parts = new List<string>();
        var fromRoot = path.StartsWith('/') ? path : $"{_currentDirectory}/{path}";
        foreach (var part in fromRoot.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            if (part == ".." && parts.Count > 0)
                parts.RemoveAt(parts.Count - 1);
            else if (part is not (".." or "."))
                parts.Add(part);
        }

        return string.Join('/', parts);
    }
}
