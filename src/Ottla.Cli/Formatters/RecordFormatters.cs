using Ottla.Cli.Options;
using Ottla.Client.Consuming;
using Ottla.Protocol.CoordinatorRecords;
using Ottla.Schemas.KafkaFormats;

namespace Ottla.Cli.Formatters;

/// <summary>The formatters by the class names that Apache Kafka has for them.</summary>
internal static class RecordFormatters
{
    private static readonly KafkaClasses<Func<IReadOnlyDictionary<string, string>, IRecordFormatter>> _known = new(
        "formatter",
        ["org.apache.kafka.tools.consumer.group.share.", "org.apache.kafka.tools.consumer.", "kafka.tools."],
        new()
        {
            ["DefaultMessageFormatter"] = properties => new DefaultFormatter(properties),
            ["LoggingMessageFormatter"] = properties => new DefaultFormatter(properties),
            ["NoOpMessageFormatter"] = _ => new NoOpFormatter(),
            ["OffsetsMessageFormatter"] = _ => new CoordinatorFormatter(
                CoordinatorLog.Groups,
                LegacyOffsetCommitKey.RecordKey,
                OffsetCommitKey.RecordKey
            ),
            ["GroupMetadataMessageFormatter"] = _ => new CoordinatorFormatter(
                CoordinatorLog.Groups,
                GroupMetadataKey.RecordKey
            ),
            ["TransactionLogMessageFormatter"] = _ => new CoordinatorFormatter(
                CoordinatorLog.Transactions,
                TransactionLogKey.RecordKey
            ),
            ["ShareGroupMessageFormatter"] = _ => new CoordinatorFormatter(
                CoordinatorLog.Groups,
                ShareGroupMetadataKey.RecordKey,
                ShareGroupMemberMetadataKey.RecordKey,
                ShareGroupTargetAssignmentMetadataKey.RecordKey,
                ShareGroupTargetAssignmentMemberKey.RecordKey,
                ShareGroupCurrentMemberAssignmentKey.RecordKey,
                ShareGroupStatePartitionMetadataKey.RecordKey
            ),
            ["ShareGroupStateMessageFormatter"] = _ => new CoordinatorFormatter(
                CoordinatorLog.ShareGroupState,
                ShareSnapshotKey.RecordKey,
                ShareUpdateKey.RecordKey
            ),
        }
    );

    /// <exception cref="ToolException">There is no such formatter.</exception>
    public static IRecordFormatter Named(string name, IReadOnlyDictionary<string, string> properties) =>
        _known.Named(name)(properties);

    private sealed class NoOpFormatter : IRecordFormatter
    {
        public void Write(ConsumedRecord record, Stream output) { }
    }
}
