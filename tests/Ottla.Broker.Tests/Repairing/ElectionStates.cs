namespace Ottla.Broker.Tests.Repairing;

/// <summary>Why broker 1 was elected.</summary>
internal enum ElectedAs
{
    /// <summary>It is in the ISR or ELR, and no broker has crashed.</summary>
    IntactMember,

    /// <summary>It is in the ISR or ELR, but all brokers have crashed, and may have lost their ends.</summary>
    CrashedMember,

    /// <summary>It led last before all brokers crashed.</summary>
    LastLeader,
    UncleanChoice,
}

/// <param name="Logs">The logs of brokers 1, 2 and 3.</param>
/// <param name="Members">The ISR and the ELR after the election.</param>
internal sealed record ElectionState(ModelLog[] Logs, ElectedAs ElectedAs, int[] Members)
{
    public bool AreOtherMembersInElr { get; init; }

    public override string ToString() =>
        $"{ElectedAs}, members {string.Join(',', Members)}, ELR {AreOtherMembersInElr}\n{string.Join('\n', Logs.AsEnumerable())}";
}

/// <summary>Lists the states in which three replicas can be when broker 1 is elected.</summary>
internal static class ElectionStates
{
    /// <summary>Three epochs give every way in which three logs can fork, with every order of their last epochs.</summary>
    private const string Epochs = "012";

    private static readonly int[][] _largerMemberships =
    [
        [1, 2],
        [1, 3],
        [1, 2, 3],
    ];

    public static IEnumerable<ElectionState> All(int batchesMax, bool withStarts) =>
        from history in Histories(batchesMax)
        from first in Positions(history[0], withStarts)
        from second in Positions(history[1], withStarts)
        from third in Positions(history[2], withStarts)
        from logs in WithKindsOfStarts([first, second, third])
        from state in Elections(logs)
        select state;

    /// <summary>Brokers 2 and 3 are interchangeable, so only one of their two orders is listed.</summary>
    private static IEnumerable<string[]> Histories(int batchesMax)
    {
        var logs = Continuations("", batchesMax).ToList();
        return from first in logs
            from second in logs
            from third in logs
            where string.CompareOrdinal(second, third) <= 0
            where CanCoexist(first, second) && CanCoexist(first, third) && CanCoexist(second, third)
            let used = string.Concat((first + second + third).Distinct().Order())
            where Epochs.StartsWith(used, StringComparison.Ordinal)
            select new[] { first, second, third };
    }

    private static IEnumerable<string> Continuations(string log, int batchesMax) =>
        Epochs
            .Where(epoch => log.Length < batchesMax && epoch >= log.LastOrDefault())
            .SelectMany(epoch => Continuations(log + epoch, batchesMax))
            .Prepend(log);

    /// <summary>An epoch has one leader, so it continues the same batches in every log.</summary>
    private static bool CanCoexist(string log, string other) =>
        log.Intersect(other).All(epoch => log[..log.IndexOf(epoch)] == other[..other.IndexOf(epoch)]);

    private static IEnumerable<ModelLog> Positions(string epochs, bool withStarts) =>
        from highWatermark in Enumerable.Range(0, epochs.Length + 1)
        from start in Enumerable.Range(0, withStarts ? highWatermark + 1 : 1)
        select new ModelLog(epochs, highWatermark, start) { KnowsEpochWhenEmpty = true };

    private static IEnumerable<ModelLog[]> WithKindsOfStarts(ModelLog[] logs)
    {
        yield return logs;
        if (logs.Any(log => log.Start > 0))
            yield return Array.ConvertAll(logs, log => log with { HasOwnRetention = true });
        if (logs.Any(log => log.Start > 0 && log.Start == log.Epochs.Length))
            yield return Array.ConvertAll(logs, log => log with { KnowsEpochWhenEmpty = false });
    }

    private static IEnumerable<ElectionState> Elections(ModelLog[] logs)
    {
        foreach (var electedAs in Enum.GetValues<ElectedAs>())
            yield return new(logs, electedAs, Members: [1]);

        foreach (var withLostEnd in WithLostEnd(logs))
        {
            yield return new(withLostEnd, ElectedAs.CrashedMember, Members: [1]);
            yield return new(withLostEnd, ElectedAs.LastLeader, Members: [1]);
        }

        foreach (var members in _largerMemberships.Where(members => HaveEachOthersCommittedBatches(logs, members)))
        {
            yield return new(logs, ElectedAs.IntactMember, members);
            yield return new(logs, ElectedAs.IntactMember, members) { AreOtherMembersInElr = true };
        }
    }

    /// <summary>Startup lowers a lost high watermark to the log's end, or to its start if it is unknown.</summary>
    private static IEnumerable<ModelLog[]> WithLostEnd(ModelLog[] logs)
    {
        var elected = logs[0];
        if (elected.HighWatermark == elected.Epochs.Length)
            yield return [elected with { FormerEnd = elected.Epochs.Length + 1 }, .. logs[1..]];
        if (elected.HighWatermark == elected.Start)
            yield return [elected with { FormerEnd = long.MaxValue }, .. logs[1..]];
    }

    private static bool HaveEachOthersCommittedBatches(ModelLog[] logs, int[] members)
    {
        var memberLogs = Array.ConvertAll(members, broker => logs[broker - 1]);
        return memberLogs.All(log => memberLogs.All(other => log.CommonEndWith(other) >= other.HighWatermark));
    }
}
