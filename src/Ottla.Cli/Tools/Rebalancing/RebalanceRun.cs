using Ottla.Balancing.Admin;
using Ottla.Balancing.Model;
using Ottla.Balancing.Planning;
using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Rebalancing;

internal sealed record RebalanceSettings(int[] Drained, bool IgnoresRacks, double ByteTolerance, long BytesPerSecond, bool ListsMoves);

/// <summary>One run of `ottla rebalance`. Every method throws <see cref="ToolException"/> with a message for the operator.</summary>
internal sealed class RebalanceRun(AdminClient admin, RebalanceSettings settings, CliContext context)
{
    /// <summary>A further plan picks up partitions that were created or reassigned meanwhile. A cluster that keeps changing must not keep the tool running.</summary>
    private const int PlansMax = 3;

    private const string HowToContinue = "Moves in progress continue with their throttle. Run the same command to resume, or use --cancel to stop them.";

    private readonly PlanReport _report = new(context);

    public async Task ShowPlan()
    {
        var snapshot = await Read();
        var plan = Plan(snapshot);
        _report.Write(plan, settings.ListsMoves);
        if (context.Format == OutputFormat.Json) return;
        if (snapshot.Active.Count > 0)
        {
            context.Out.WriteLine($"{PlanReport.Count(snapshot.Active.Count, "move")} in progress. The plan counts them as complete.");
            context.Out.WriteLine("If a rebalance was interrupted, its throttles remain: resume it with --execute, or end it with --cancel.");
        }

        if (plan.Moves.Count > 0) context.Out.WriteLine("Nothing was changed. Add --execute to carry out this plan.");
    }

    public async Task Cancel()
    {
        var snapshot = await Read();
        var executor = await Executor(snapshot);
        var cancelled = await executor.Cancel(snapshot.Active, context.Cancelled);
        await executor.RemoveThrottles(context.Cancelled);
        context.Out.WriteLine($"Cancelled {PlanReport.Count(cancelled, "move")} and removed the throttles. Completed moves were kept.");
    }

    public async Task Execute()
    {
        var snapshot = await Read();
        var plan = Plan(snapshot);
        var executor = await Executor(snapshot);
        try
        {
            await Execute(executor, snapshot, plan);
        }
        catch (OperationCanceledException) when (context.Cancelled.IsCancellationRequested)
        {
            throw new ToolException($"Interrupted. {HowToContinue}");
        }
        catch (BrokerException failed)
        {
            throw new ToolException($"{Failures.Message(failed)}\n{HowToContinue}");
        }
    }

    private async Task Execute(PlanExecutor executor, ClusterSnapshot snapshot, BalancePlan plan)
    {
        using var progress = new ProgressReport(context);
        executor.Progressed = progress.Show;
        if (snapshot.Active.Count > 0)
        {
            context.Out.WriteLine($"Waiting for {PlanReport.Count(snapshot.Active.Count, "move")} in progress.");
            context.Flush();
            await executor.Resume(snapshot.Active, context.Cancelled);
            await executor.RemoveThrottles(context.Cancelled);
            plan = Plan(snapshot = await Read());
        }

        for (var plans = 1; ; plans++)
        {
            _report.Write(plan, settings.ListsMoves);
            context.Flush();
            var skipped = await executor.Execute(plan.Moves, context.Cancelled);
            await executor.RemoveThrottles(context.Cancelled);
            snapshot = await Read();
            if (skipped == 0 && !snapshot.Layout([]).Partitions.Any(partition => partition.Replicas.Any(settings.Drained.Contains))) break;
            if (plans == PlansMax)
                throw new ToolException($"Partitions were still being created or reassigned after {PlansMax} plans. The throttles were removed; run the command again.");
            context.Out.WriteLine("Partitions were created, deleted or reassigned meanwhile. Planning again.");
            plan = Plan(snapshot);
        }

        var elected = await executor.ElectPreferred(snapshot.Metadata, context.Cancelled);
        if (elected > 0) context.Out.WriteLine($"Elected the preferred leader of {PlanReport.Count(elected, "partition")}.");
        context.Out.WriteLine("The rebalance is complete and its throttles are removed.");
        foreach (var broker in settings.Drained) context.Out.WriteLine($"Broker {broker} has no replicas.");
    }

    private Task<ClusterSnapshot> Read() => ClusterSnapshot.Read(admin, context.Cancelled);

    private async Task<PlanExecutor> Executor(ClusterSnapshot snapshot)
    {
        var executor = await PlanExecutor.Create(admin, snapshot.Metadata, context.Time, settings.BytesPerSecond, context.Cancelled);
        executor.Warned = context.Warn;
        return executor;
    }

    private BalancePlan Plan(ClusterSnapshot snapshot)
    {
        foreach (var id in settings.Drained.Where(id => !snapshot.Knows(id)))
            throw Refusal($"There is no broker {id}. The online brokers are {string.Join(", ", snapshot.Metadata.Brokers.Keys.Order())}.");
        foreach (var id in snapshot.OfflineBrokers.Except(settings.Drained))
            throw Refusal($"Broker {id} has replicas and is offline. Start it, or replace its replicas with --drain {id}.");
        var plan = BalancePlanner.Plan(snapshot.Layout(settings.Drained, settings.IgnoresRacks), settings.ByteTolerance);
        CheckBlocked(plan, snapshot);
        foreach (var move in plan.Moves.Where(move => move.Adding.Any() && snapshot.Metadata.Partition(move.Partition) is { HasLeader: false }))
            throw Refusal($"{move.Partition} has no leader, so it cannot be copied. Start one of its brokers ({string.Join(", ", move.From)}), or delete the topic.");
        foreach (var (broker, before, after) in plan.Brokers)
        {
            if (snapshot.UsableBytes(broker.Id) is { } usable && after.Bytes - before.Bytes > usable)
                throw Refusal($"Broker {broker.Id} would receive {PlanReport.Size(after.Bytes - before.Bytes)} and has {PlanReport.Size(usable)} free.");
        }

        return plan;
    }

    /// <summary>A broker named by --drain must become empty. One that is only cordoned may keep what cannot move.</summary>
    private void CheckBlocked(BalancePlan plan, ClusterSnapshot snapshot)
    {
        if (plan.Blocked.Count == 0) return;
        var onDrained = plan.Blocked.Where(blocked => snapshot.Metadata.Partition(blocked.Partition)!.Replicas.Any(settings.Drained.Contains)).ToList();
        var all = onDrained.Count > 0 ? onDrained : plan.Blocked;
        var why = all[0].Reason == BlockReason.ReplicationFactor
            ? $"{all[0].Partition} has more replicas than brokers would remain. Add a broker, or lower its replication factor."
            : $"{all[0].Partition} would be in fewer racks than now. Add a broker to the drained rack, or use --disable-rack-aware.";
        if (onDrained.Count > 0) throw Refusal($"Cannot drain {PlanReport.Count(all.Count, "partition")}. {why}");
        context.Warn($"Cordoned brokers keep {PlanReport.Count(all.Count, "partition")}. {why}");
    }

    private static ToolException Refusal(string reason) => new($"{reason} No moves were started.");
}
