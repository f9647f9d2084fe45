using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Client.Admin;

/// <summary>The partitions that a result lacks because they have an error.</summary>
internal sealed class PartitionErrors
{
    private readonly Dictionary<TopicPartition, ErrorCode> _errors = [];

    public IReadOnlyCollection<TopicPartition> Partitions => _errors.Keys;

    public bool IsEmpty => _errors.Count == 0;

    /// <summary>Ignores <see cref="ErrorCode.None"/>.</summary>
    public void Add(TopicPartition partition, ErrorCode error)
    {
        if (error != ErrorCode.None)
            _errors[partition] = error;
    }

    /// <summary>Throws an exception that names the partitions. It is retriable only if all errors are.</summary>
    /// <param name="subject">The start of the message, such as "Cannot read the offsets of group billing".</param>
    public void ThrowIfAny(string subject)
    {
        if (IsEmpty)
            return;
        var code = _errors.Values.FirstOrDefault(error => !error.IsRetriable(), _errors.Values.First());
        throw new BrokerException(code, $"{subject} for {this}.");
    }

    /// <summary>For example <c>jobs-0, jobs-1 (COORDINATOR_NOT_AVAILABLE)</c>.</summary>
    public override string ToString()
    {
        var byError = _errors
            .OrderBy(entry => entry.Key.Topic, StringComparer.Ordinal)
            .ThenBy(entry => entry.Key.Partition)
            .GroupBy(entry => entry.Value, entry => entry.Key);
        return string.Join("; ", byError.Select(failed => $"{NameList.Of(failed)} ({failed.Key.ProtocolName()})"));
    }
}
