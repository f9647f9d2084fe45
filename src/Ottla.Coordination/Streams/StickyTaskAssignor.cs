using System.Runtime.InteropServices;
using Ottla.Configuration.Settings;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Streams;

/// <summary>What the assignor knows about a member.</summary>
/// <param name="Member">Its process and tags.</param>
/// <param name="Previous">Its current target.</param>
/// <param name="LocalState">The tasks for which it has reported state on its disk.</param>
internal sealed record AssignorInput(StreamsMember Member, TaskSet Previous, IEnumerable<TaskId> LocalState);

/// <summary>The `sticky` assignor of streams groups. One instance computes one assignment.</summary>
/// <remarks>
/// Active tasks are balanced to within one per member: first the stateful ones among themselves, then all. Within that
/// balance a task stays where it is, or else moves to a process that already has its state. Each standby goes to a
/// process that does not have the task yet, preferring other values of the rack-aware tags.
/// </remarks>
internal sealed class StickyTaskAssignor
{
    public const string Name = "sticky";

    /// <summary>One slot for each member, in which its new tasks are collected. Sorted by member ID.</summary>
    private readonly MemberSlot[] _slots;
    private readonly ILookup<TaskId, MemberSlot> _previousActive;
    private readonly ILookup<TaskId, MemberSlot> _previousStandby;
    private readonly ILookup<TaskId, Process> _processesWithState;

    /// <summary>The members that have received each task so far, as active or standby.</summary>
    private readonly Dictionary<TaskId, List<MemberSlot>> _holders = [];

    private StickyTaskAssignor(IEnumerable<AssignorInput> members)
    {
        Dictionary<string, Process> processes = [];
        Process GetOrAddProcess(string processId) =>
            CollectionsMarshal.GetValueRefOrAddDefault(processes, processId, out _) ??= new();

        _slots =
        [
            .. members
                .OrderBy(static input => input.Member.Id, StringComparer.Ordinal)
                .Select(input => new MemberSlot(input, GetOrAddProcess(input.Member.ProcessId))),
        ];
        foreach (var slot in _slots)
            slot.Process.Slots.Add(slot);
        var previous = _slots
            .SelectMany(static slot => slot.Input.Previous.All, static (slot, task) => (Owner: slot, Task: task))
            .ToList();
        _previousActive = previous
            .Where(static p => p.Task.Role == TaskRole.Active)
            .ToLookup(static p => p.Task.Id, static p => p.Owner);
        _previousStandby = previous
            .Where(static p => p.Task.Role != TaskRole.Active)
            .ToLookup(static p => p.Task.Id, static p => p.Owner);
        var fromPreviousTasks = previous.Select(static p => (p.Task.Id, p.Owner.Process));
        var fromReportedState = _slots.SelectMany(
            static slot => slot.Input.LocalState,
            static (slot, id) => (Id: id, slot.Process)
        );
        _processesWithState = fromPreviousTasks
            .Concat(fromReportedState)
            .Distinct()
            .ToLookup(static p => p.Id, static p => p.Process);
    }

    /// <summary>Returns the target of every member. A topology that is not ready has no tasks.</summary>
    public static Dictionary<string, TaskSet> Assign(
        IEnumerable<AssignorInput> members,
        ConfiguredTopology topology,
        StreamsGroupSettings settings
    )
    {
        var assignor = new StickyTaskAssignor(members);
        if (topology.IsReady && assignor._slots.Length > 0)
        {
            var stateful = TasksOf(topology, isStateful: true);
            assignor.AssignActive(stateful);
            assignor.AssignActive(TasksOf(topology, isStateful: false));

            // A process holds at most one copy of a task, and one process has the active copy.
            var processCount = assignor._slots.DistinctBy(static slot => slot.Process).Count();
            for (var replica = 0; replica < Math.Min(settings.StandbyReplicas, processCount - 1); replica++)
                assignor.AssignStandbys(stateful, settings.RackAwareTags);
        }

        return assignor._slots.ToDictionary(
            static slot => slot.Input.Member.Id,
            static slot => new TaskSet(slot.Tasks)
        );
    }

    private static List<TaskId> TasksOf(ConfiguredTopology topology, bool isStateful) =>
        [
            .. topology
                .Topology.Subtopologies.Where(subtopology => (subtopology.StateChangelogTopics.Count > 0) == isStateful)
                .Select(static subtopology => subtopology.SubtopologyId)
                .Order(StringComparer.Ordinal)
                .SelectMany(
                    id => Enumerable.Range(0, topology.TaskCounts[id]),
                    static (id, partition) => new TaskId(id, partition)
                ),
        ];

    private void AssignActive(List<TaskId> tasks)
    {
        // With 7 tasks and 3 members, the quota is 2, and one member may get an extra task. When the stateless tasks
        // are assigned, the stateful ones count too, so some members may already have an extra task.
        var (quota, extraTasksLeft) = Math.DivRem(_holders.Count + tasks.Count, _slots.Length);
        extraTasksLeft -= _slots.Count(slot => slot.Tasks.Count > quota);

        // Go in partition order, so that a member that gives up tasks keeps some of every subtopology.
        var unassigned = tasks.OrderBy(static task => task.Partition).ToList();
        // Try the candidates in order of preference: the previous owner within the quota, that owner with an extra
        // task, a previous standby, and a process that has the task's state.
        PlaceWherePossible(task => _previousActive[task].Where(slot => slot.Tasks.Count < quota));
        PlaceWherePossible(task => _previousActive[task]);
        PlaceWherePossible(task => _previousStandby[task]);
        PlaceWherePossible(task => _processesWithState[task].SelectMany(static process => process.Slots));
        // The remaining tasks can go to any member. Intersect restores the original order, by subtopology.
        foreach (var task in tasks.Intersect(unassigned))
        {
            var isPlaced = TryPlace(task, _slots);
            Invariant.That(isPlaced);
        }

        // Tries to place each unassigned task, and removes the placed ones from the list.
        void PlaceWherePossible(Func<TaskId, IEnumerable<MemberSlot>> candidatesOf) =>
            unassigned.RemoveAll(task => TryPlace(task, candidatesOf(task)));

        // Gives the task to the least loaded candidate, if that one is below the quota or can take an extra place.
        bool TryPlace(TaskId task, IEnumerable<MemberSlot> candidates)
        {
            if (candidates.MinBy(static slot => slot.Load) is not { } slot)
                return false;
            if (slot.Tasks.Count > quota || (slot.Tasks.Count == quota && extraTasksLeft <= 0))
                return false;
            if (slot.Tasks.Count == quota)
                extraTasksLeft--;
            Place(task, TaskRole.Active, slot);
            return true;
        }
    }

    /// <summary>Adds one standby for each task. The caller ensures that there are enough processes.</summary>
    private void AssignStandbys(List<TaskId> tasks, IReadOnlyList<string> tags)
    {
        // The quota is the mean number of tasks per member, rounded up.
        var totalTasks = _slots.Sum(static slot => slot.Tasks.Count) + tasks.Count;
        var quota = (totalTasks + _slots.Length - 1) / _slots.Length;

        // First place the standbys for which a process already has state, and then the rest.
        List<TaskId> unassigned = [];
        foreach (var task in tasks)
        {
            if (FindStandbyWithState(task, tags, quota) is { } withState)
                Place(task, TaskRole.Standby, withState);
            else
                unassigned.Add(task);
        }

        foreach (var task in unassigned)
            Place(task, TaskRole.Standby, StandbyCandidates(task, tags).MinBy(static slot => slot.Load)!);
    }

    /// <summary>
    /// Returns the least loaded candidate that is below the quota and whose process has the task's state, or null. A
    /// member that had this standby before is preferred.
    /// </summary>
    private MemberSlot? FindStandbyWithState(TaskId task, IReadOnlyList<string> tags, int quota)
    {
        var withState = StandbyCandidates(task, tags)
            .FindAll(slot => slot.Tasks.Count < quota && _processesWithState[task].Contains(slot.Process));
        var formerStandbys = withState.FindAll(slot => _previousStandby[task].Contains(slot));
        var preferred = formerStandbys.Count > 0 ? formerStandbys : withState;
        return preferred.MinBy(static slot => slot.Load);
    }

    /// <summary>
    /// Among the members whose process does not have the task yet, returns those that differ from the task's holders in
    /// the most rack-aware tags.
    /// </summary>
    private List<MemberSlot> StandbyCandidates(TaskId task, IReadOnlyList<string> tags)
    {
        var holders = _holders[task];
        var withoutTask = Array.FindAll(_slots, slot => !holders.Exists(holder => holder.Process == slot.Process));
        var mostNewTagValues = withoutTask.Max(CountNewTagValues);
        return [.. withoutTask.Where(slot => CountNewTagValues(slot) == mostNewTagValues)];

        int CountNewTagValues(MemberSlot slot) =>
            tags.Count(tag =>
                slot.Input.Member.Tag(tag) is { } value
                && !holders.Exists(holder => holder.Input.Member.Tag(tag) == value)
            );
    }

    private void Place(TaskId task, TaskRole role, MemberSlot slot)
    {
        slot.Tasks.Add(new(task, role));
        slot.Process.TaskCount++;
        (CollectionsMarshal.GetValueRefOrAddDefault(_holders, task, out _) ??= []).Add(slot);
    }

    /// <summary>One instance of the Streams application. Its members share their local state.</summary>
    private sealed class Process
    {
        public List<MemberSlot> Slots { get; } = [];

        public int TaskCount { get; set; }
    }

    /// <summary>A member and the tasks that it has received so far.</summary>
    private sealed class MemberSlot(AssignorInput input, Process process)
    {
        public AssignorInput Input => input;

        public Process Process => process;

        public List<AssignedTask> Tasks { get; } = [];

        /// <summary>
        /// The sort key for choosing a member: its own task count, and then the mean task count of its process's
        /// members.
        /// </summary>
        public (int Own, double OfProcess) Load => (Tasks.Count, (double)process.TaskCount / process.Slots.Count);
    }
}
