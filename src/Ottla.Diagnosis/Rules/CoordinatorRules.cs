using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;

namespace Ottla.Diagnosis.Rules;

/// <summary>
/// Reports the partitions that a broker's group, transaction or share coordinator has failed to load.
/// </summary>
internal static class CoordinatorRules
{
    private const string Rule = "coordinator-load";

    public static IEnumerable<Finding> Check(BrokerSnapshot broker, Commands commands)
    {
        var afterFailure =
            $"Read the error in the log of broker {broker.Id}, and restart that broker. If another replica loads the "
            + "partition meanwhile, only this copy is faulty: take the broker out of the partition's replicas with "
            + "ottla reassign-partitions, or it fails again when it leads. "
            + "Otherwise keep the log files and report the error.";
        foreach (var line in broker.Configs.Lines(CoordinatorStatus.LoadFailedName))
            yield return FindingOf(broker.Id, line) with
            {
                Remedy = afterFailure,
            };

        foreach (var line in broker.Configs.Lines(CoordinatorStatus.LoadRetriedName))
            yield return FindingOf(broker.Id, line) with
            {
                Remedy = "The broker retries every second. Fix the cause, and check the log for damage.",
                Command = commands.Of("scrub", "--topics", TopicOf(line)),
            };
    }

    private static Finding FindingOf(int broker, string line)
    {
        var topic = TopicOf(line);
        return new(Severity.Failure, Rule, $"the coordinator on broker {broker} cannot load {line}")
        {
            Subjects = [Subject.Broker(broker), Subject.Topic(topic)],
            Effect = EffectOf(topic),
            CauseKey = $"{broker} {topic}",
        };
    }

    /// <summary>A line begins with the partition, and no coordinator's topic has a hyphen in its name.</summary>
    private static string TopicOf(string line) => line.Split('-')[0];

    private static string EffectOf(string topic) =>
        topic switch
        {
            "__consumer_offsets" => "The groups in this partition cannot rebalance, or read or commit offsets.",
            "__transaction_state" => "The transactional IDs in this partition cannot begin or end transactions.",
            _ => "Share groups cannot consume the partitions whose state is stored there.",
        };
}
