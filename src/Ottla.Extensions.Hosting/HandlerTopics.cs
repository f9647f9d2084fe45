using Microsoft.Extensions.DependencyInjection;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// The topics and retry topics that one hosted consumer reads. A retry topic holds a handler's failed records for a
/// later attempt. If two handlers in one group read the same retry topic, the group would split its partitions between
/// them, and records would reach the wrong handler. <see cref="AddTo"/> detects that at registration.
/// </summary>
internal sealed record HandlerTopics(
    string? ClientKey,
    string GroupId,
    HashSet<string> Topics,
    HashSet<string> RetryTopics
)
{
    /// <exception cref="ArgumentException">
    /// The group would divide a retry topic between the handlers of different topics.
    /// </exception>
    public void AddTo(IServiceCollection services)
    {
        var registered = services.Where(service => service.ServiceType == typeof(HandlerTopics));
        foreach (var other in registered.Select(service => (HandlerTopics)service.ImplementationInstance!))
        {
            // Registrations for the same topics are instances of one consumer, so they may share retry topics.
            var isSameGroup = other.ClientKey == ClientKey && other.GroupId == GroupId;
            if (!isSameGroup || other.Topics.SetEquals(Topics))
                continue;
            var shared = RetryTopics.FirstOrDefault(other.Reads) ?? other.RetryTopics.FirstOrDefault(Reads);
            if (shared is null)
                continue;
            throw new ArgumentException(
                $"Two consumers of group {GroupId} read the retry topic {shared}, so its records would reach the wrong handler. "
                    + "Give each consumer its own retry topics or its own group."
            );
        }

        services.AddSingleton(this);
    }

    private bool Reads(string topic) => Topics.Contains(topic) || RetryTopics.Contains(topic);
}
