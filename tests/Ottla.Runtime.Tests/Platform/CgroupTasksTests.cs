using Ottla.Runtime.Platform;

namespace Ottla.Runtime.Tests.Platform;

public sealed class CgroupTasksTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-cgroup-").FullName;

    [Theory]
    [InlineData("0::/", "", "100", 93)]
    [InlineData("0::/system.slice/ottla.service", "system.slice/ottla.service", "100", 93)]
    [InlineData("0::/system.slice/ottla.service", "system.slice", "100", 93)]
    [InlineData("0::/", "", "max", int.MaxValue)]
    [InlineData("8:pids:/service\n0::/", "pids/service", "100", 93)]
    [InlineData("8:pids:/docker/1234", "pids", "100", 93)]
    [InlineData("4:memory:/service", "memory/service", "100", int.MaxValue)]
    public void The_limit_of_the_cgroup_or_a_parent_is_found(
        string membership,
        string limited,
        string max,
        int expected
    )
    {
        var membershipFile = Path.Combine(_folder, "membership");
        File.WriteAllText(membershipFile, membership + "\n");
        var directory = Directory.CreateDirectory(Path.Combine(_folder, limited)).FullName;
        File.WriteAllText(Path.Combine(directory, "pids.max"), max + "\n");
        File.WriteAllText(Path.Combine(directory, "pids.current"), "7\n");

        Assert.Equal(expected, CgroupTasks.Available(membershipFile, _folder));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
