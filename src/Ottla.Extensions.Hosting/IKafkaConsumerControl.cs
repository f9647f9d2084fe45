namespace Ottla.Extensions.Hosting;

/// <summary>Pauses and resumes the hosted consumers of one client, in this process only. It is thread-safe.</summary>
public interface IKafkaConsumerControl
{
    /// <summary>Starts no further call of a group's handlers. The calls in progress continue.</summary>
    /// <remarks>
    /// The consumers stay in their group and keep their partitions. The health check is degraded until they are
    /// resumed.
    /// </remarks>
    /// <exception cref="ArgumentException">No hosted consumer has this group.</exception>
    void Pause(string groupId);

    /// <summary>Lets a group's handlers continue. It has no effect if the group is not paused.</summary>
    /// <exception cref="ArgumentException">No hosted consumer has this group.</exception>
    void Resume(string groupId);

    /// <summary>Whether a group is paused.</summary>
    /// <exception cref="ArgumentException">No hosted consumer has this group.</exception>
    bool IsPaused(string groupId);
}
