using Ottla.Runtime.Platform;
using Ottla.TestSupport.Processes;

namespace Ottla.Runtime.Tests.Processes;

public sealed class ProcessMemoryTests
{
    [Fact]
    public Task The_program_keeps_running_after_its_mapped_pages_are_released() =>
        OwnProcess.Run(() =>
        {
            var releasedBytes = ProcessMemory.GiveBackProgram();
            if (OperatingSystem.IsLinux())
                Assert.InRange(releasedBytes, 1 << 20, long.MaxValue);
            Assert.Equal([1, 2, 3], new[] { 3, 1, 2 }.Order());
        });
}
