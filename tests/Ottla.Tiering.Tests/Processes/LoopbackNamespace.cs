using System.Net.NetworkInformation;
using Ottla.TestSupport.Processes;

namespace Ottla.Tiering.Tests.Processes;

/// <summary>Runs a test where even a bug cannot reach a cloud's metadata service. Needs `unshare` and `ip`.</summary>
internal static class LoopbackNamespace
{
    private const string InsideVariable = "IN_LOOPBACK_NAMESPACE";

    /// <summary>Starts the current test again in a new network namespace, and runs its body only there.</summary>
    public static async Task Run(Func<Task> body)
    {
        if (Environment.GetEnvironmentVariable(InsideVariable) is not null)
        {
            var addresses = NetworkInterface
                .GetAllNetworkInterfaces()
                .SelectMany(one => one.GetIPProperties().UnicastAddresses);
            Assert.All(addresses, unicast => Assert.True(System.Net.IPAddress.IsLoopback(unicast.Address)));
            await body();
            return;
        }

        Assert.SkipUnless(ChildProcess.IsOnPath("unshare") && ChildProcess.IsOnPath("ip"), "It needs unshare and ip");
        var context = TestContext.Current;
        var name = $"{context.TestClass!.TestClassName}.{context.TestMethod!.MethodName}";
        string[] isolate = ["unshare", "--map-root-user", "--net", "sh", "-c", "ip link set lo up && exec \"$@\"", "-"];
        string[] test = ["dotnet", typeof(LoopbackNamespace).Assembly.Location, "-failSkips", "-method", name];
        await using var inner = new ChildProcess([.. isolate, .. test], (InsideVariable, "1"));
        await inner.Process.WaitForExitAsync().WaitAsync(10 * TestWait.Timeout);
        Assert.True(inner.Process.ExitCode == 0 && inner.Output.Contains("Total: 1,"), inner.Output);
    }
}
