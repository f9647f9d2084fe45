using Ottla.Client.Admin;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// The names of the headers that are added to a record in a retry or dead-letter topic. All values are UTF-8 text.
/// </summary>
public static class DeadLetterHeaders
{
    /// <summary>The topic that the record was first consumed from.</summary>
    public const string Topic = HostedDeadLetters.TopicHeader;

    /// <summary>The record's partition in the original topic.</summary>
    public const string Partition = HostedDeadLetters.PartitionHeader;

    /// <summary>The record's offset in the original topic.</summary>
    public const string Offset = HostedDeadLetters.OffsetHeader;

    /// <summary>The record's original timestamp, in milliseconds since the Unix epoch.</summary>
    public const string Timestamp = HostedDeadLetters.TimestampHeader;

    /// <summary>The consumer group that failed to process it.</summary>
    public const string Group = HostedDeadLetters.GroupHeader;

    /// <summary>
    /// When the record was written to its retry topic, in milliseconds since the Unix epoch. Unlike the record's
    /// timestamp, it follows the application's <see cref="TimeProvider"/>.
    /// </summary>
    internal const string RetryTimestamp = HostedDeadLetters.HeaderPrefix + "retry.timestamp";

    /// <summary>The full name of the last exception's type.</summary>
    public const string ExceptionType = "dead-letter.exception.type";

    /// <summary>The first 1,000 characters of the last exception's message.</summary>
    public const string ExceptionMessage = "dead-letter.exception.message";

    /// <summary>
    /// Marks the dead-letter record of a record that was too large. The dead-letter record's value is empty.
    /// </summary>
    /// <remarks>
    /// The header is <c>value</c> if the original key and headers were kept, and <c>record</c> if they were omitted
    /// too.
    /// </remarks>
    public const string Omitted = HostedDeadLetters.OmittedHeader;
}
