using System.Runtime.CompilerServices;
using Ottla.Broker;
using Ottla.Broker.Cluster;
using Ottla.Broker.Replication;
using Ottla.Broker.Wiring;
using Ottla.Metadata.Image;
using Ottla.Metadata.Log;
using Ottla.Metadata.Quorum;
using Ottla.Metadata.Service;
using Ottla.Protocol.Primitives;
using Ottla.Raft.Quorum;

namespace Ottla.Simulator.Nodes;

/// <summary>What judges see of a node that no client is told.</summary>
internal static class Inside
{
    extension(BrokerServer server)
    {
        /// <summary>All partitions that this broker hosts.</summary>
        public Partitions Partitions => RoleOf(server).Replication.Partitions;

        public IEnumerable<Log.Directories.LogDirectory> Directories => RoleOf(server).Storage.Logs.All;

        public NodeHealth Health => MemberOf(server).Health;

        public Registry.RegistryService Registry => RoleOf(server).Registry.Service();

        /// <summary>The metadata that this broker goes by and tells clients.</summary>
        public MetadataImage Applied => PublishedOf(server).Image;

        /// <summary>Its replica of the metadata.</summary>
        public ControllerService Controller => ControllerOf(server);
    }

    extension(ControllerService controller)
    {
        /// <summary>The brain of its quorum.</summary>
        public QuorumNode Quorum => DriverOf(controller).Node;

        /// <summary>Of the metadata log.</summary>
        public Offset LogEnd => LogOf(controller).LogEndOffset;
    }

    extension(QuorumNode quorum)
    {
        /// <summary>Where the epoch of a leader begins in the log; none elsewhere.</summary>
        public Offset EpochStart => CoreOf(quorum).State?.EpochStart ?? Offset.None;

        /// <summary>How far the log is on the disk, as far as this node knows.</summary>
        public Offset Flushed => CoreOf(quorum).Log.Flushed;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_member")]
    private static extern ref ClusterMember MemberOf(BrokerServer server);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_core")]
    private static extern ref QuorumCore CoreOf(QuorumNode quorum);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_quorum")]
    private static extern ref QuorumDriver DriverOf(ControllerService controller);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_log")]
    private static extern ref MetadataLog LogOf(ControllerService controller);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_broker")]
    private static extern ref BrokerRole RoleOf(BrokerServer server);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_controller")]
    private static extern ref ControllerService ControllerOf(BrokerServer server);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_cluster")]
    private static extern ref PublishedMetadata PublishedOf(BrokerServer server);
}
