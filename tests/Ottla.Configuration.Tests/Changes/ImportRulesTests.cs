using Ottla.Configuration.Changes;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Tests.Changes;

public sealed class ImportRulesTests
{
    private const string Mirrored = "ottla.import=mirror:m ottla.mirror.state=4:{}";

    /// <param name="changes">A name without a value is deleted.</param>
    [Theory]
    [InlineData($"{Mirrored} retention.ms=9", "retention.ms=1 ottla.mirror.state=5:{}", true)]
    [InlineData($"{Mirrored} retention.ms=9", "retention.ms=1 ottla.mirror.state=4:{}", false)]
    [InlineData($"{Mirrored} retention.ms=9", "retention.ms=1 ottla.mirror.state=6:{}", false)]
    [InlineData($"{Mirrored} retention.ms=9", "retention.ms=1 ottla.mirror.state", false)]
    [InlineData($"{Mirrored} ottla.import.sealed=true", "retention.ms=1", false)]
    [InlineData(
        $"{Mirrored} ottla.import.sealed=true",
        "retention.ms=1 ottla.import ottla.import.sealed ottla.mirror.state",
        true
    )]
    [InlineData(Mirrored, "retention.ms=-1", true)]
    [InlineData("ottla.import=restore:1 retention.ms=9", "retention.ms=1", true)]
    public void Retention_is_locked_only_against_clients_of_a_mirrored_topic(
        string stored,
        string changes,
        bool isAccepted
    )
    {
        var current = Parse(stored).ToDictionary(change => change.Name, change => change.Value!);
        var outcome = TopicChanges.Apply(new EffectiveConfig(StaticConfig.Of()), current, [.. Parse(changes)]);
        Assert.Equal(isAccepted, !outcome.IsRefused);
    }

    private static IEnumerable<ConfigChange> Parse(string text) =>
        from config in text.Split(' ')
        select config.Split('=') is [var name, var value]
            ? new ConfigChange(name, ConfigOperation.Set, value)
            : new ConfigChange(config, ConfigOperation.Delete, null);
}
