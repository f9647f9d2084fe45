using Ottla.Broker.Configs;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Sources;
using Ottla.TestSupport.Clients;

namespace Ottla.Broker.Tests.Configs;

public sealed class RetentionOrderWarningsTests
{
    [Fact]
    public void A_stored_default_that_is_out_of_order_is_logged_once()
    {
        using var log = new RecordedLogs();
        var file = new EffectiveConfig(StaticConfig.Of(("log.retention.bytes", "10")));
        var stored = new Dictionary<string, string> { ["log.local.retention.bytes"] = "11" };
        var warnings = new RetentionOrderWarnings(file, log);

        warnings.LogNew(file.With(stored, EffectiveConfig.None));
        warnings.LogNew(file.With(stored, EffectiveConfig.None));

        Assert.Contains("log.local.retention.bytes", Assert.Single(log.Text.Split('\n')));
    }
}
