using System.Runtime.CompilerServices;
using Mono.Cecil;
using Mono.Cecil.Cil;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Tests;

/// <summary>
/// Reads the compiled code of a node, and finds each task that is discarded or stored instead of awaited. Unless the
/// task's method catches every exception itself, the task must go to <see cref="Unawaited"/>.
/// </summary>
public sealed class BackgroundTaskTests
{
    private static readonly string[] Assemblies =
    [
        "ottla",
        "Ottla.Broker",
        "Ottla.ClusterCopy",
        "Ottla.Coordination",
        "Ottla.Console",
        "Ottla.Diagnosis",
        "Ottla.Log",
        "Ottla.Metadata",
        "Ottla.Network",
        "Ottla.Registry",
        "Ottla.Runtime",
        "Ottla.Security",
        "Ottla.Tiering",
        "Ottla.Web",
    ];

    /// <summary>
    /// The uses that this test cannot follow, as `Type.Caller: Callee`, with the reason why each is safe.
    /// </summary>
    private static readonly string[] Reviewed =
    [
        // A request, a login or a command awaits the stored task, and gets its failure.
        "AccessTokenProvider.GetToken: Renew",
        "AccessTokenProvider.RenewIfDue: Renew",
        "Child..ctor: WaitForEnd",
        "Connection.Flush: Flush",
        "LabCommandListener..ctor: Serve",
        "LiveFeed.FindActiveController: FindActiveController",
        "LiveFeed.ReadGroupPositions: FetchGroupPositions",
        "OidcTokens.EnsureFresh: Refresh",
        "PendingResponse..ctor: Wait",
        "RemoteMetadata.LoadSnapshotOnce: Run",
        "SchemaTopicReader.CatchUp: ReadAfter",
        "SchemaTopicReader.RefreshIfStale: Refresh",
        "WindowsChildProcess..ctor: WaitForEnd",
        // The loop awaits a late sample before it takes the next one.
        "SampleLoop.SampleLags: Sample",
        // The callee passes each failure on: to the fault handler, the log or a report.
        "ConnectMonitor.GetLatest: StartIfDue",
        "ConnectMonitor.StartIfDue: ReadAndStore",
        "MirrorCopier.StartMissingFetchers: RunInBackground",
        "SigningKeys..ctor: Refresh",
        // The task only waits for an event, and has no work that can fail.
        "AddressRace.Connect: Close",
        "MirrorReplica.AdvanceLogStart: AdvanceLogStartOffset",
        "OsByteStream.StartWatching: WatchForClose",
        "ShardHost`1.TrackCommit: AwaitCommit",
        "WindowsChildProcess.OnStopRequest: RunOnOwnThread",
    ];

    [Fact]
    public void No_background_task_of_a_node_can_fail_unobserved()
    {
        // The gatherer collects the reads of a round in a list, and awaits them together.
        var found = Assemblies.SelectMany(FindUnobserved).Where(use => !use.StartsWith("SnapshotGatherer.")).ToList();

        Assert.Equal("", string.Join(", ", found.Except(Reviewed)));
        Assert.Empty(Reviewed.Except(found));
    }

    [Fact]
    public void A_discarded_or_stored_task_is_found()
    {
        var found = FindUnobserved("Ottla.Broker.Tests").Where(use => use.StartsWith(nameof(Example)));

        Assert.Equal(["Example.Discard: Fail", "Example.List: Fail", "Example.Store: Fail"], found.Order());
    }

    private static List<string> FindUnobserved(string assembly)
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(AppContext.BaseDirectory);
        var path = Path.Combine(AppContext.BaseDirectory, assembly + ".dll");
        using var module = ModuleDefinition.ReadModule(path, new() { AssemblyResolver = resolver });
        var uses =
            from type in module.GetTypes()
            from method in type.Methods
            where method.HasBody
            from call in method.Body.Instructions
            where call.OpCode.Code is Code.Call or Code.Callvirt
            let callee = (MethodReference)call.Operand
            where StartsTask(callee) && IsLeftAlone(call) && !CatchesEverything(callee)
            select $"{NameOf(method)}: {callee.Name.Split("g__")[^1].Split('|')[0]}";
        return [.. uses.Distinct()];
    }

    private static bool StartsTask(MethodReference callee)
    {
        var isTask =
            callee.ReturnType.Namespace == typeof(Task).Namespace
            && callee.ReturnType.Name is "Task" or "Task`1" or "ValueTask" or "ValueTask`1";
        var isOwnMethod = IsOwn(callee) && !callee.Name.StartsWith("get_");
        return isTask && (isOwnMethod || callee.Name is "Run" or "StartNew" or "AsTask" or "Invoke");
    }

    private static bool IsLeftAlone(Instruction call)
    {
        var use = call.Next;
        return use.OpCode.Code switch
        {
            Code.Pop or Code.Stsfld => true,
            Code.Stfld => !IsVariable((FieldReference)use.Operand) && !IsWatchedNext(use),
            Code.Call or Code.Callvirt => use.Operand is MethodReference { HasParameters: true } taker
                && taker.ReturnType.MetadataType == MetadataType.Void
                && !WatchesArgument(taker)
                && !(taker.Name.StartsWith("set_") && IsWatchedNext(use)),
            _ => false,
        };
    }

    /// <summary>The compiler stores the variables of an async method or a lambda in fields of its own types.</summary>
    private static bool IsVariable(FieldReference field) => field.DeclaringType.Name.StartsWith('<');

    private static bool IsWatchedNext(Instruction? instruction, int distanceMax = 20) =>
        instruction is not null
        && distanceMax > 0
        && (IsWatch(instruction.Operand as MethodReference) || IsWatchedNext(instruction.Next, distanceMax - 1));

    private static bool IsWatch(MethodReference? method) => method?.DeclaringType.Name == nameof(Unawaited);

    /// <summary>Whether a method begins by passing its task to <see cref="Unawaited"/>.</summary>
    private static bool WatchesArgument(MethodReference taker) =>
        IsWatch(taker) || (IsOwn(taker) && IsWatchedNext(taker.Resolve().Body?.Instructions[0], distanceMax: 6));

    private static bool IsOwn(MethodReference method) => method.DeclaringType.FullName.StartsWith("Ottla");

    private static bool CatchesEverything(MethodReference callee)
    {
        if (!IsOwn(callee) || callee.Resolve() is not { HasBody: true } method)
            return false;
        if (method.DeclaringType.Name == nameof(EventLoop))
            return true;

        // The compiler adds one such handler to each async method, which stores the exception in the task.
        var attribute = method.CustomAttributes.FirstOrDefault(found =>
            found.AttributeType.Name == nameof(AsyncStateMachineAttribute)
        );
        if (attribute?.ConstructorArguments[0].Value is TypeReference stateMachine)
        {
            var body = stateMachine.Resolve().Methods.Single(member => member.Name == "MoveNext").Body;
            return body.ExceptionHandlers.Count(handler => handler.CatchType?.Name == nameof(Exception)) > 1;
        }

        var returned = method.Body.Instructions.Where(instruction => instruction.Next?.OpCode == OpCodes.Ret);
        return returned.All(instruction => instruction.Operand is MethodReference call && CatchesEverything(call));
    }

    /// <summary>Gives the names from the source code, also for an async method or a lambda.</summary>
    private static string NameOf(MethodDefinition method)
    {
        var type = method.DeclaringType;
        var name = method.Name == "MoveNext" ? type.Name : method.Name;
        while (type.Name.StartsWith('<') && type.IsNested)
            type = type.DeclaringType;
        return $"{type.Name}.{name.TrimStart('<').Split('>')[0]}";
    }

    private sealed class Example
    {
        private readonly List<Task> _tasks = [];
        private Task? _stored;

        public static void Discard() => _ = Fail();

        public static void DiscardGuarded() => _ = Guarded();

        public static Task Return() => Fail();

        public void Store() => _stored = Fail();

        public void List() => _tasks.Add(Fail());

        public void Watch()
        {
            _stored = Fail();
            Unawaited.Watch(_stored, fault => throw fault);
        }

        private static async Task Fail()
        {
            await Task.Yield();
            throw new InvalidOperationException();
        }

        private static async Task Guarded()
        {
            try
            {
                await Fail();
            }
            catch (Exception fault)
            {
                Environment.FailFast(fault.Message);
            }
        }
    }
}
