using System.Runtime.InteropServices;
using Ottla.Configuration.Settings;
using Ottla.Protocol.CoordinatorRecords;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Streams;

/// <summary>What the assignor knows about a member.</summary>
/// <param name="Member">Its process and tags.</param>
/// <param name="PreviousTarget">Its tasks in the target assignment that is being replaced.</param>
/// <param name="TasksWithLocalState">The tasks for which it has reported state on its disk.</param>
internal sealed record AssignorInput(
    StreamsMember Member,
    TaskSet PreviousTarget,
    IEnumerable<TaskId> TasksWithLocalState
);

/// <summary>The `sticky` assignor of streams groups. One instance computes one assignment.</summary>
/// <remarks>
/// A member is one stream thread, and a process is an application instance whose members share local state.
/// <list type="number">
/// <item>
/// The stateful active tasks are placed, and then the stateless ones. After each round, the members' task counts differ
/// by at most one. Within that balance a task stays where it is, or else moves to a process that has its state.
/// </item>
/// <item>
/// Each standby goes to a process that does not have the task yet. Members whose rack-aware tags differ from those of
/// the task's other holders are preferred.
/// </item>
/// </list>
/// </remarks>
internal sealed class StickyTaskAssignor
{
    public const string Name = "sticky";

    /// <summary>All members with the tasks that they have received so far, sorted by member ID.</summary>
    private readonly Assignee[] _assignees;
    private readonly ILookup<TaskId, Assignee> _previousActiveOwners;
    private readonly ILookup<TaskId, Assignee> _previousStandbyOwners;
    private readonly ILookup<TaskId, Process> _processesWithState;

    /// <summary>The members that have received each task so far, as active or standby.</summary>
    private readonly Dictionary<TaskId, List<Assignee>> _assigneesByTask = [];

    private StickyTaskAssignor(IEnumerable<AssignorInput> members)
    {
        _assignees = CreateAssignees(members);
        var previousTasks = _assignees
            .SelectMany(
                static assignee => assignee.Input.PreviousTarget.Tasks,
                static (assignee, task) => (Owner: assignee, Task: task)
            )
            .ToList();
        _previousActiveOwners = previousTasks
            .Where(static previous => previous.Task.Role == TaskRole.Active)
            .ToLookup(static previous => previous.Task.Id, static previous => previous.Owner);
        _previousStandbyOwners = previousTasks
            .Where(static previous => previous.Task.Role != TaskRole.Active)
            .ToLookup(static previous => previous.Task.Id, static previous => previous.Owner);
        _processesWithState = FindProcessesWithState(_assignees, previousTasks);
    }

    /// <summary>
    /// A process has a task's state if one of its members had the task before, or has reported its state on disk.
    /// </summary>
    private static ILookup<TaskId, Process> FindProcessesWithState(
        Assignee[] assignees,
        List<(Assignee Owner, AssignedTask Task)> previousTasks
    )
    {
        var fromPreviousTasks = previousTasks.Select(static previous => (previous.Task.Id, previous.Owner.Process));
        var fromReportedState = assignees.SelectMany(
            static assignee => assignee.Input.TasksWithLocalState,
            static (assignee, id) => (Id: id, assignee.Process)
        );
        return fromPreviousTasks
            .Concat(fromReportedState)
            .Distinct()
            .ToLookup(static state => state.Id, static state => state.Process);
    }

    /// <summary>Returns the target of every member. A topology that is not ready has no tasks.</summary>
    public static Dictionary<string, TaskSet> Assign(
        IEnumerable<AssignorInput> members,
        ConfiguredTopology topology,
        StreamsGroupSettings settings
    )
    {
        var assignor = new StickyTaskAssignor(members);
        if (topology.IsReady && assignor._assignees.Length > 0)
        {
            var stateful = TasksOf(topology, isStateful: true);
            assignor.AssignActive(stateful);
            assignor.AssignActive(TasksOf(topology, isStateful: false));

            // A process holds at most one copy of a task, and one process has the active copy.
            var processCount = assignor._assignees.DistinctBy(static assignee => assignee.Process).Count();
            for (var replica = 0; replica < Math.Min(settings.StandbyReplicas, processCount - 1); replica++)
                assignor.AssignStandbys(stateful, settings.RackAwareTags);
        }

        return assignor._assignees.ToDictionary(
            static assignee => assignee.Input.Member.Id,
            static assignee => new TaskSet(assignee.Tasks)
        );
    }

    /// <summary>Creates the assignees in order of member ID, and links each one with its process.</summary>
    private static Assignee[] CreateAssignees(IEnumerable<AssignorInput> members)
    {
        Dictionary<string, Process> processes = [];
        List<Assignee> assignees = [];
        foreach (var input in members.OrderBy(static member => member.Member.Id, StringComparer.Ordinal))
        {
            if (!processes.TryGetValue(input.Member.ProcessId, out var process))
            {
                process = new Process();
                processes[input.Member.ProcessId] = process;
            }

            var assignee = new Assignee(input, process);
            process.Members.Add(assignee);
            assignees.Add(assignee);
        }

        return [.. assignees];
    }

    /// <summary>
    /// Lists the stateful or the stateless tasks. A task is stateful if its subtopology has a changelog.
    /// </summary>
    private static List<TaskId> TasksOf(ConfiguredTopology topology, bool isStateful)
    {
        var subtopologyIds = topology
            .Topology.Subtopologies.Where(subtopology => HasChangelog(subtopology) == isStateful)
            .Select(static subtopology => subtopology.SubtopologyId)
            .Order(StringComparer.Ordinal);

        List<TaskId> tasks = [];
        foreach (var id in subtopologyIds)
        {
            for (var partition = 0; partition < topology.TaskCounts[id]; partition++)
                tasks.Add(new TaskId(id, partition));
        }

        return tasks;

        static bool HasChangelog(StreamsGroupTopologyValue.Subtopology subtopology) =>
            subtopology.StateChangelogTopics.Count > 0;
    }

    private void AssignActive(List<TaskId> tasks)
    {
        // With 7 tasks and 3 members, the quota is 2, and one member may get an extra task. When the stateless tasks
        // are assigned, the stateful ones count too, so some members may already have an extra task.
        var alreadyAssignedCount = _assigneesByTask.Count;
        var (quota, extraTasksLeft) = Math.DivRem(alreadyAssignedCount + tasks.Count, _assignees.Length);
        extraTasksLeft -= _assignees.Count(assignee => assignee.Tasks.Count > quota);

        // Go in partition order, so that a member that gives up tasks keeps some of every subtopology.
        var unassigned = tasks.OrderBy(static task => task.Partition).ToList();

        // First choice: the task's previous owner, while it is below the quota.
        PlaceWherePossible(task => _previousActiveOwners[task].Where(assignee => assignee.Tasks.Count < quota));

        // Second choice: the previous owner, as its extra task.
        PlaceWherePossible(task => _previousActiveOwners[task]);

        // Then a member that has the task's state: a previous standby, or else any member of a process with the state.
        PlaceWherePossible(task => _previousStandbyOwners[task]);
        PlaceWherePossible(task => _processesWithState[task].SelectMany(static process => process.Members));

        // The remaining tasks can go to any member. Intersect restores the original order, by subtopology.
        foreach (var task in tasks.Intersect(unassigned))
        {
            var isPlaced = TryPlace(task, _assignees);
            Invariant.That(isPlaced);
        }

        // Tries to place each unassigned task, and removes the placed ones from the list.
        void PlaceWherePossible(Func<TaskId, IEnumerable<Assignee>> candidatesOf) =>
            unassigned.RemoveAll(task => TryPlace(task, candidatesOf(task)));

        // Gives the task to the least loaded candidate, if it is below the quota or may take an extra task.
        bool TryPlace(TaskId task, IEnumerable<Assignee> candidates)
        {
            if (candidates.MinBy(static assignee => assignee.Load) is not { } assignee)
                return false;
            if (assignee.Tasks.Count > quota)
                return false;

            if (assignee.Tasks.Count == quota)
            {
                if (extraTasksLeft <= 0)
                    return false;

                extraTasksLeft--;
            }
            Place(task, TaskRole.Active, assignee);
            return true;
        }
    }

    /// <summary>Adds one standby for each task. The caller ensures that there are enough processes.</summary>
    private void AssignStandbys(List<TaskId> tasks, IReadOnlyList<string> tags)
    {
        // Unlike the quota of active tasks, this limit is the mean number of tasks per member, rounded up. It applies
        // only to the first pass, so that a member with much state does not get too many standbys.
        var totalTasks = _assignees.Sum(static assignee => assignee.Tasks.Count) + tasks.Count;
        var tasksMax = (totalTasks + _assignees.Length - 1) / _assignees.Length;

        // First place the standbys for which a process already has state, and then the rest.
        List<TaskId> unassigned = [];
        foreach (var task in tasks)
        {
            if (FindStandbyWithState(task, tags, tasksMax) is { } withState)
                Place(task, TaskRole.Standby, withState);
            else
                unassigned.Add(task);
        }

        foreach (var task in unassigned)
            Place(task, TaskRole.Standby, StandbyCandidates(task, tags).MinBy(static assignee => assignee.Load)!);
    }

    /// <summary>
    /// Returns the least loaded candidate that can take another task and whose process has the task's state, or null. A
    /// member that had this standby before is preferred.
    /// </summary>
    private Assignee? FindStandbyWithState(TaskId task, IReadOnlyList<string> tags, int tasksMax)
    {
        var withState = StandbyCandidates(task, tags)
            .FindAll(assignee =>
                assignee.Tasks.Count < tasksMax && _processesWithState[task].Contains(assignee.Process)
            );
        var formerStandbys = withState.FindAll(assignee => _previousStandbyOwners[task].Contains(assignee));
        var preferred = formerStandbys.Count > 0 ? formerStandbys : withState;
        return preferred.MinBy(static assignee => assignee.Load);
    }

    /// <summary>
    /// Among the members whose process does not have the task yet, returns those that differ from the task's holders in
    /// the most rack-aware tags.
    /// </summary>
    private List<Assignee> StandbyCandidates(TaskId task, IReadOnlyList<string> tags)
    {
        var holders = _assigneesByTask[task];
        var withoutTask = Array.FindAll(_assignees, assignee =>
            !holders.Exists(holder => holder.Process == assignee.Process)
        );
        var mostNewTagValues = withoutTask.Max(CountNewTagValues);
        return [.. withoutTask.Where(assignee => CountNewTagValues(assignee) == mostNewTagValues)];

        int CountNewTagValues(Assignee assignee) =>
            tags.Count(tag =>
                assignee.Input.Member.TagValue(tag) is { } value
                && !holders.Exists(holder => holder.Input.Member.TagValue(tag) == value)
            );
    }

    private void Place(TaskId task, TaskRole role, Assignee assignee)
    {
        assignee.Tasks.Add(new AssignedTask(task, role));
        assignee.Process.TaskCount++;
        ref var holders = ref CollectionsMarshal.GetValueRefOrAddDefault(_assigneesByTask, task, out _);
        holders ??= [];
        holders.Add(assignee);
    }

    /// <summary>One instance of the Streams application. Its members share their local state.</summary>
    private sealed class Process
    {
        public List<Assignee> Members { get; } = [];

        public int TaskCount { get; set; }
    }

    /// <summary>A member and the tasks that it has received so far.</summary>
    private sealed class Assignee(AssignorInput input, Process process)
    {
        public AssignorInput Input => input;

        public Process Process => process;

        public List<AssignedTask> Tasks { get; } = [];

        /// <summary>
        /// The sort key for choosing a member: its own task count, and then the mean task count of its process's
        /// members.
        /// </summary>
        public (int Own, double OfProcess) Load => (Tasks.Count, (double)process.TaskCount / process.Members.Count);
    }
}
