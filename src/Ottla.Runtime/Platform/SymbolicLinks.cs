namespace Ottla.Runtime.Platform;

/// <summary>Resolves the links in every part of a path. .NET resolves only the last part.</summary>
internal static class SymbolicLinks
{
    /// <summary>The limit of Linux.</summary>
    private const int LinksMax = 40;

    /// <exception cref="IOException">The links form a cycle.</exception>
    public static string Resolve(string path)
    {
        var links = 0;
        return Follow(Path.GetFullPath(path));

        string Follow(string absolute)
        {
            var real = Path.GetPathRoot(absolute)!;
            var names = absolute[real.Length..]
                .Split(Path.DirectorySeparatorChar, StringSplitOptions.RemoveEmptyEntries);
            foreach (var name in names)
            {
                var next = Path.GetFullPath(name, real);
                var target = new FileInfo(next).LinkTarget;
                if (target is null)
                {
                    real = next;
                    continue;
                }

                links++;
                if (links > LinksMax)
                    throw new IOException($"{path} has too many symbolic links");
                real = Follow(Path.Combine(real, target));
            }

            return real;
        }
    }
}
