using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;

namespace Ottla.Docs.Compose;

/// <summary>Runs the services of a lab, as containers or as local processes.</summary>
internal abstract class Containers : IDisposable
{
    /// <summary>A command in a service's container, ready to be started.</summary>
    public abstract ProcessStartInfo Run(
        Service service,
        IEnumerable<string> command,
        IReadOnlyDictionary<string, string> environment
    );

    /// <summary>The command of the image, for a service that names none.</summary>
    public abstract string[] NodeCommand { get; }

    /// <summary>The health check of the image.</summary>
    public abstract string[] HealthCommand { get; }

    public abstract void Dispose();
}

/// <summary>Runs each service as a local process, with its data in a temporary folder.</summary>
internal sealed class LocalProcesses : Containers
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-compose").FullName;
    private readonly Dictionary<string, int> _consoles = [];

    public LocalProcesses()
    {
        using var link = Process.Start(Program, ["tools", "link", Tools]);
        link.WaitForExit();
        File.CreateSymbolicLink(Path.Combine(Tools, "ottla"), Program);
    }

    public override string[] NodeCommand => [Program, "start", "--container"];

    public override string[] HealthCommand => [Program, "start", "--container", "--healthy"];

    private static string Program => Path.Combine(Reader.ProgramFolder, "ottla");

    private string Tools => Path.Combine(_folder, "bin");

    public override ProcessStartInfo Run(
        Service service,
        IEnumerable<string> command,
        IReadOnlyDictionary<string, string> environment
    )
    {
        var words = command.ToArray();
        var start = new ProcessStartInfo(words[0], words[1..]);
        foreach (var (name, value) in environment)
            start.Environment[name] = value;
        // not at 8080, which `ottla lab` of another test may have found free a moment ago
        if (!_consoles.TryGetValue(service.Name, out var console))
            _consoles[service.Name] = console = FreePort.Next();
        start.Environment.TryAdd("OTTLA_HTTP_LISTENER", $"127.0.0.1:{console}");
        start.Environment.TryAdd("OTTLA_REGISTRY_LISTENER", "127.0.0.1:0");
        // the volume
        start.Environment[
            service.Environment.Keys.Any(static name => name.StartsWith("KAFKA_CFG_", StringComparison.Ordinal))
                ? "KAFKA_CFG_LOG_DIRS"
                : "KAFKA_LOG_DIRS"
        ] = Path.Combine(_folder, service.Name);
        start.Environment["PATH"] = Tools + Path.PathSeparator + Environment.GetEnvironmentVariable("PATH");
        return start;
    }

    public override void Dispose() => Directory.Delete(_folder, recursive: true);
}

/// <summary>Containers of the image that packaging/image/build makes, by buildah, on this machine's network.</summary>
/// <remarks>
/// Needs root. A new volume gets its owner from the folder of the image that it is mounted on, and is root's where
/// there is none, as container engines have it.
/// </remarks>
internal sealed class ImageContainers(string image, string composeFolder) : Containers
{
    private readonly string _volumes = Directory.CreateTempSubdirectory("ottla-volumes").FullName;
    private readonly Dictionary<string, string> _made = [];

    /// <summary>Whether the image is there and can be run.</summary>
    public static bool Has(string image)
    {
        try
        {
            return Say("inspect", "--type", "image", image) is not null;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
    }

    public override string[] NodeCommand => ["/etc/kafka/docker/run"];

    public override string[] HealthCommand => ["/etc/ottla/healthy"];

    public override ProcessStartInfo Run(
        Service service,
        IEnumerable<string> command,
        IReadOnlyDictionary<string, string> environment
    )
    {
        if (!_made.TryGetValue(service.Name, out var container))
            _made[service.Name] = container = Say("from", "--pull-never", image)!.Trim();
        var start = new ProcessStartInfo("buildah", ["run", "--isolation", "chroot"]);
        foreach (var (name, value) in environment)
            Add("--env", $"{name}={value}");
        if (service.User is { } user)
            Add("--user", user);
        foreach (var volume in WithAnonymousVolume(container, service.Volumes))
            Add("--volume", Mount(container, volume));
        Add(container, "--");
        foreach (var word in command)
            Add(word);
        return start;

        void Add(params string[] words) => Array.ForEach(words, start.ArgumentList.Add);
    }

    public override void Dispose()
    {
        foreach (var container in _made.Values)
            Say("rm", container);
        Directory.Delete(_volumes, recursive: true);
    }

    /// <summary>Adds the image's own volume at a path like Docker's and Podman's, which buildah's is not.</summary>
    private static IEnumerable<string> WithAnonymousVolume(string container, IReadOnlyList<string> volumes)
    {
        const string Place = "/var/lib/kafka/data";
        if (volumes.Any(volume => volume.Split(':')[1] == Place))
            return volumes;
        var name = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(container)));
        return volumes.Append($"{name}/_data:{Place}");
    }

    private string Mount(string container, string volume)
    {
        var (name, place) = (volume.Split(':')[0], volume.Split(':')[1]);
        if (name.StartsWith('.'))
            return $"{Path.GetFullPath(Path.Combine(composeFolder, name))}:{place}";
        var folder = Path.Combine(_volumes, name);
        if (!Directory.Exists(folder))
        {
            Directory.CreateDirectory(folder);
            var root = Say("mount", container)!.Trim();
            using var copy = Process.Start(
                "bash",
                ["-c", "[ ! -d \"$0\" ] || cp -a \"$0/.\" \"$1\"", root + place, folder]
            );
            copy.WaitForExit();
        }

        return $"{folder}:{place}";
    }

    private static string? Say(params string[] words)
    {
        using var process = Process.Start(
            new ProcessStartInfo("buildah", words) { RedirectStandardOutput = true, RedirectStandardError = true }
        )!;
        process.ErrorDataReceived += static (_, _) => { };
        process.BeginErrorReadLine();
        var reported = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 ? reported : null;
    }
}
