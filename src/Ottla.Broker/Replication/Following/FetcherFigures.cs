using Ottla.Network;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication.Following;

/// <summary>How one fetcher stands at a moment.</summary>
/// <param name="Name">As Apache Kafka calls the thread that does its work.</param>
/// <param name="Leader">Whom it asks.</param>
/// <param name="Requests">Fetches that were answered.</param>
/// <param name="Bytes">Of the records that they brought.</param>
/// <param name="Partitions">Each with the committed records that it lacks, and whether it can't be fetched.</param>
internal sealed record FetcherFigures(string Name, NodeAddress Leader, long Requests, long Bytes, (TopicPartition Name, long Lag, bool HasFailed)[] Partitions);
