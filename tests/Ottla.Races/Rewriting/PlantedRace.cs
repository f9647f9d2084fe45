using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Ottla.Races.Rewriting;

/// <summary>
/// A deliberate race: a method leaves out a lock or a second check, which one thread alone never needs.
/// </summary>
/// <param name="OmittedCall">
/// The method no longer makes these calls, and gets the default value as their result.
/// </param>
internal sealed record PlantedRace(string Scenario, string Type, string Method, string OmittedCall)
{
    private const string Replication = "Ottla.Broker.Replication.";
    private const string Net = "Ottla.Broker.Net.";
    private const string Polling = "Ottla.Runtime.Platform.Polling.";
    private const string TakeLock = nameof(Lock.EnterScope);
    private const string TakeMonitor = nameof(Monitor.Enter);

    public static readonly Dictionary<string, PlantedRace> All = new()
    {
        ["CommitOvertakesWait"] = new(
            "partition",
            Replication + "Partition",
            "NotifyWaitersOfAppend",
            "CompleteCommittedWaits"
        ),
        ["WaitOutlivesLeadership"] = new("partition", Replication + "PartitionLeader", "AddWait", TakeMonitor),
        ["FollowersUpdateIsrTogether"] = new(
            "partition",
            Replication + "PartitionLeader",
            "RecordFollowerFetch",
            TakeMonitor
        ),
        ["TwoThreadsAppend"] = new("partition", Replication + "AppendQueue", "TryBecomeAppender", TakeLock),
        ["FetchMissesAppend"] = new("produce", "Ottla.Broker.Fetching.FetchReader", "WatchPartitions", "MarkChanged"),
        ["SenderMissesResponse"] = new("connection", Net + "ResponseSender", "Continue", TakeLock),
        ["RetainedRequestIsReused"] = new("connection", Net + "ConnectionArenas", "Retain", TakeLock),
        ["EventIsTakenTwice"] = new("poller", Polling + "PollingThread", "TryTakeEvent", TakeLock),
    };

    public void PlantIn(ModuleDefinition module)
    {
        if (!Type.StartsWith($"{module.Assembly.Name.Name}.", StringComparison.Ordinal))
            return;

        var method = module.GetType(Type)?.Methods.SingleOrDefault(each => each.Name == Method);
        var calls = method?.Body.Instructions.Where(each => each.Callee()?.Name == OmittedCall).ToList() ?? [];
        if (calls.Count == 0)
        {
            // An exception would look like the discovery of the race.
            Console.Error.WriteLine($"Cannot plant the race, because {Type}.{Method} does not call {OmittedCall}.");
            Environment.Exit(2);
        }

        foreach (var call in calls)
            method!.Replace(call, Omit(call.Callee()!, method!.Body));
    }

    private static List<Instruction> Omit(MethodReference callee, MethodBody body)
    {
        var argumentCount = callee.Parameters.Count + (callee.HasThis ? 1 : 0);
        var instructions = Enumerable.Range(0, argumentCount).Select(_ => Instruction.Create(OpCodes.Pop)).ToList();
        if (callee.ReturnType.MetadataType == MetadataType.Void)
            return instructions;

        var defaultResult = new VariableDefinition(callee.ReturnType);
        body.Variables.Add(defaultResult);
        body.InitLocals = true;
        return [.. instructions, Instruction.Create(OpCodes.Ldloc, defaultResult)];
    }
}
