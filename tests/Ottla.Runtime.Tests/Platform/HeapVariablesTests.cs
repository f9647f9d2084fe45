using Ottla.Runtime.Platform;

namespace Ottla.Runtime.Tests.Platform;

public sealed class HeapVariablesTests
{
    private const long Applied = 256 << 20;
    private const long WholeMachine = 16L << 30;

    [Theory]
    [InlineData("DOTNET_GCHeapHardLimit", "0x10000000", WholeMachine, "DOTNET_GCHeapHardLimit=10000000 for 256 MiB")]
    [InlineData("DOTNET_GCHeapHardLimit", "256m", WholeMachine, "is not applied. The heap limit is 16 GiB.")]
    [InlineData("DOTNET_gcHeapHardLimit", "10000000", WholeMachine, "is not applied")]
    [InlineData("COMPlus_GCHeapHardLimit", "10000000", WholeMachine, "is not applied")]
    [InlineData("DOTNET_GCHeapHardLimit", "268435456", 0x268435456, "is read as a hexadecimal number")]
    [InlineData("DOTNET_GCHeapHardLimitPercent", "0x32", WholeMachine, "is not applied")]
    [InlineData("DOTNET_GCHeapHardLimitPercent", "75", WholeMachine, "4B for 75 %")]
    [InlineData("DOTNET_GCgen0size", "0x4000000", WholeMachine, "without 0x")]
    public void A_value_that_is_ignored_or_misread_is_reported(string variable, string value, long heap, string text)
    {
        var problems = new HeapVariables(heap, IsNative: true).FindProblems(Only(variable, value));

        Assert.Contains(text, Assert.Single(problems));
    }

    [Theory]
    [InlineData("DOTNET_GCHeapHardLimit", "10000000", true)]
    [InlineData("DOTNET_GCHeapHardLimit", "0x10000000", false)]
    [InlineData("DOTNET_GCHeapHardLimit", "0", true)]
    [InlineData("DOTNET_GCHeapHardLimitPercent", "4B", true)]
    [InlineData("DOTNET_gcConcurrent", "1", true)]
    public void A_value_that_applies_is_not_reported(string variable, string value, bool isNative) =>
        Assert.Empty(new HeapVariables(Applied, isNative).FindProblems(Only(variable, value)));

    private static Dictionary<string, string> Only(string variable, string value) => new() { [variable] = value };
}
