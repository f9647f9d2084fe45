using Ottla.Configuration.Changes;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Tests.Changes;

/// <summary>The brokers' defaults for the copy lag, the local retention and the total, which is 7 days.</summary>
public sealed class RetentionOrderTests
{
    private const string TwoWeeks = "log.local.retention.ms=1209600000";

    [Theory]
    [InlineData("", "", TwoWeeks, "must not be more than log.retention.ms property value: 604800000")]
    [InlineData("", "", "log.local.retention.ms=-1", "must not be -1")]
    [InlineData("", "", "log.retention.bytes=10 log.local.retention.bytes=11", "log.local.retention.bytes")]
    [InlineData("", "", "log.remote.copy.lag.ms=1209600000", "must not exceed log.local.retention.ms")]
    [InlineData("log.local.retention.ms=9", "", "log.retention.ms=8", "log.local.retention.ms")]
    [InlineData("", "log.remote.copy.lag.bytes=9", "log.local.retention.bytes=8", "log.remote.copy.lag.bytes")]
    [InlineData("", TwoWeeks, "log.local.retention.ms=1209600001", "log.local.retention.ms")]
    [InlineData("", TwoWeeks, "log.remote.copy.lag.ms=1209600001", "log.remote.copy.lag.ms")]
    [InlineData("", "", "log.retention.ms=9 log.local.retention.ms=9 log.remote.copy.lag.ms=9", null)]
    [InlineData("", "", "log.retention.ms=-1 log.local.retention.ms=-1", null)]
    [InlineData(TwoWeeks, "", "log.segment.bytes=2000000", null)]
    [InlineData("", TwoWeeks, "log.retention.ms=1000", null)]
    [InlineData("", TwoWeeks, "log.local.retention.ms=1000", null)]
    public void Only_a_change_that_breaks_the_order_is_refused(string file, string stored, string change, string? error)
    {
        var defaults = Parse(stored).ToDictionary();
        var config = new EffectiveConfig(StaticConfig.Of(Parse(file))).With(defaults, EffectiveConfig.None);
        ConfigChange[] changes =
        [
            .. Parse(change).Select(set => new ConfigChange(set.Name, ConfigOperation.Set, set.Value)),
        ];

        var outcome = BrokerChanges.Apply(config, isClusterDefault: true, defaults, changes, isElrEnabled: false);

        Assert.Equal(error is not null, outcome.IsRefused);
        Assert.Contains(error ?? "", outcome.Message ?? "");
    }

    [Fact]
    public void A_file_with_values_out_of_order_gets_a_warning_and_starts()
    {
        const string node =
            "process.roles=broker,controller node.id=1 controller.quorum.voters=1@127.0.0.1:9 "
            + "listeners=PLAINTEXT://:1,CONTROLLER://:9 controller.listener.names=CONTROLLER log.dirs=/data";

        var loaded = BrokerSettings.Load(StaticConfig.Of(Parse($"{node} {TwoWeeks}")));

        Assert.NotNull(loaded.Settings);
        Assert.Contains(loaded.Warnings, warning => warning.Contains("log.local.retention.ms"));
    }

    private static (string Name, string Value)[] Parse(string configs) =>
        [
            .. configs
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(config => config.Split('='))
                .Select(parts => (parts[0], parts[1])),
        ];
}
