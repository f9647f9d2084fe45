using Ottla.Runtime.Files;
using Ottla.Runtime.Logging;

namespace Ottla.Runtime.Platform;

/// <summary>Writes log lines to standard output.</summary>
public sealed class StandardOutput : ILogOutput
{
    private readonly Stream _stream;

    public StandardOutput() => _stream = Console.OpenStandardOutput();

    private StandardOutput(Stream stream) => _stream = stream;

    /// <summary>
    /// Returns the process's standard output or standard error for a path such as /dev/stdout, and null for any other
    /// path. The path itself is not opened, because the stream may be a pipe or a socket.
    /// </summary>
    internal static StandardOutput? Of(string path) =>
        path switch
        {
            "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1" => new(),
            "/dev/stderr" or "/dev/fd/2" or "/proc/self/fd/2" => new(Console.OpenStandardError()),
            _ => null,
        };

    public void Write(ReadOnlySpan<byte> lines)
    {
        try
        {
            _stream.Write(lines);
            _stream.Flush();
        }
        catch (IOException)
        {
            // The pipe is closed. The broker continues without this output.
        }
    }
}

/// <summary>
/// Writes log lines to `server.log` in `ottla.log.dir`. At 16 MiB it rolls to `server.log.1` and so on, and the oldest
/// file is deleted.
/// </summary>
public sealed class RollingFile : ILogOutput
{
    private const long FileBytesMax = 16 << 20;

    /// <summary>
    /// Including the active file, the logs take at most 96 MiB, which covers a few weeks of a busy node.
    /// </summary>
    private const int OldFilesMax = 5;

    private readonly IFileSystem _files;
    private readonly string _path;
    private IStorageFile? _file;

    public RollingFile(IFileSystem files, string folder)
    {
        _files = files;
        files.CreateDirectory(folder);
        _path = Path.Combine(folder, "server.log");
        _file = OpenFile();
    }

    public void Write(ReadOnlySpan<byte> lines)
    {
        try
        {
            if (_file?.Length >= FileBytesMax)
                Roll();
            _file ??= OpenFile();

            // The length is read each time, because logrotate may truncate the file, and nodes may share a LOG_DIR.
            _file.Write(_file.Length, lines);
        }
        catch (IOException)
        {
            // A logging failure must not stop the broker. Standard output still has the line.
        }
    }

    /// <exception cref="IOException">The file cannot be written, or is a pipe or a terminal.</exception>
    private IStorageFile OpenFile()
    {
        var file = _files.Open(_path, OpenFor.WritingOrCreating);
        try
        {
            _ = file.Length;
            return file;
        }
        catch (NotSupportedException)
        {
            file.Dispose();
            throw new IOException($"{_path} is not a regular file.");
        }
    }

    private void Roll()
    {
        _file?.Dispose();
        _file = null;

        // Another process has already rolled the file.
        if (_files.Status(_path) is not { Length: >= FileBytesMax })
            return;

        for (var number = OldFilesMax - 1; number >= 1; number--)
        {
            if (_files.FileExists($"{_path}.{number}"))
                _files.Rename($"{_path}.{number}", $"{_path}.{number + 1}");
        }

        _files.Rename(_path, $"{_path}.1");
    }
}
