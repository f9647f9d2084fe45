using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>A member of a streams group, which is one thread of an application.</summary>
/// <param name="ActiveTasks">
/// The tasks as <c>SUBTOPOLOGY:[PARTITIONS]</c>. The other task lists have the same form.
/// </param>
public sealed record StreamsMember(
    string Id,
    string ProcessId,
    string ClientId,
    string Host,
    int Epoch,
    IReadOnlyList<string> ActiveTasks,
    IReadOnlyList<string> StandbyTasks,
    IReadOnlyList<string> WarmupTasks
);

/// <summary>A streams group, as reported by its coordinator.</summary>
/// <param name="SourceTopics">The application's input topics.</param>
/// <param name="InternalTopics">Its repartition and changelog topics.</param>
public sealed record StreamsGroupDescription(
    string Id,
    string State,
    int Epoch,
    int AssignmentEpoch,
    string Coordinator,
    int CoordinatorId,
    IReadOnlyList<StreamsMember> Members,
    IReadOnlyList<string> SourceTopics,
    IReadOnlyList<string> InternalTopics
);

/// <summary>Describes streams groups (KIP-1071). Use <see cref="GroupAdmin"/> for their offsets.</summary>
public sealed class StreamsGroupAdmin
{
    private readonly AdminCalls _calls;

    internal StreamsGroupAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Describes a streams group.</summary>
    /// <exception cref="BrokerException">
    /// There is no such group, or the brokers have no streams groups (UNSUPPORTED_VERSION).
    /// </exception>
    public async Task<StreamsGroupDescription> Describe(string groupId, CancellationToken cancellation = default)
    {
        var coordinator = new CoordinatorLocator(_calls.Cluster, groupId);
        var response = await _calls
            .Call(
                "describeStreamsGroups",
                Apis.StreamsGroupDescribe,
                new StreamsGroupDescribeRequest { GroupIds = [groupId] },
                reply => reply.Groups.Count > 0 ? reply.Groups[0].ErrorCode : ErrorCode.UnknownServerError,
                coordinator,
                cancellation
            )
            .ConfigureAwait(false);
        var group =
            response.Groups.Count > 0 ? response.Groups[0] : throw new BrokerException(ErrorCode.UnknownServerError);
        BrokerException.ThrowIf(group.ErrorCode, group.ErrorMessage);
        var subtopologies = group.Topology?.Subtopologies ?? [];
        var sourceTopics = subtopologies.SelectMany(p => p.SourceTopics).Distinct().Order(StringComparer.Ordinal);
        var internalTopics = subtopologies
            .SelectMany(p => p.RepartitionSourceTopics.Concat(p.StateChangelogTopics))
            .Select(t => t.Name)
            .Distinct()
            .Order(StringComparer.Ordinal);
        var coordinatorAddress = coordinator.Node is { } node ? $"{node.Host}:{node.Port}" : "";
        return new StreamsGroupDescription(
            groupId,
            group.GroupState,
            group.GroupEpoch,
            group.AssignmentEpoch,
            coordinatorAddress,
            coordinator.Node?.Id ?? -1,
            [.. group.Members.Select(Member)],
            [.. sourceTopics],
            [.. internalTopics]
        );
    }

    private static StreamsMember Member(StreamsGroupDescribeResponse.Member m) =>
        new(
            m.MemberId,
            m.ProcessId,
            m.ClientId,
            m.ClientHost,
            m.MemberEpoch,
            Tasks(m.Assignment.ActiveTasks),
            Tasks(m.Assignment.StandbyTasks),
            Tasks(m.Assignment.WarmupTasks)
        );

    private static string[] Tasks(List<StreamsGroupDescribeResponse.TaskIds> tasks) =>
        [.. tasks.Select(t => $"{t.SubtopologyId}:[{string.Join(", ", t.Partitions)}]")];
}
