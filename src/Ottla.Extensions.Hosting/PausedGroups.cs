namespace Ottla.Extensions.Hosting;

/// <summary>The groups of one client that the application has paused. Thread-safe.</summary>
internal sealed class PausedGroups(HashSet<string> hostedGroups) : IKafkaConsumerControl
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, TaskCompletionSource> _resumedByGroup = [];

    public IReadOnlyList<string> All
    {
        get
        {
            lock (_lock)
                return [.. _resumedByGroup.Keys];
        }
    }

    public void Pause(string groupId)
    {
        ThrowIfUnknown(groupId);
        lock (_lock)
            _resumedByGroup.TryAdd(groupId, new(TaskCreationOptions.RunContinuationsAsynchronously));
    }

    public void Resume(string groupId)
    {
        ThrowIfUnknown(groupId);
        lock (_lock)
        {
            if (_resumedByGroup.Remove(groupId, out var resumed))
                resumed.SetResult();
        }
    }

    public bool IsPaused(string groupId)
    {
        ThrowIfUnknown(groupId);
        return WhenResumed(groupId) is not null;
    }

    /// <summary>Returns null if the group is not paused.</summary>
    public Task? WhenResumed(string groupId)
    {
        lock (_lock)
            return _resumedByGroup.GetValueOrDefault(groupId)?.Task;
    }

    private void ThrowIfUnknown(string groupId)
    {
        ArgumentNullException.ThrowIfNull(groupId);
        if (hostedGroups.Contains(groupId))
            return;
        throw new ArgumentException(
            $"No hosted consumer of this client has the group {groupId}. Its groups are: {string.Join(", ", hostedGroups)}.",
            nameof(groupId)
        );
    }
}
