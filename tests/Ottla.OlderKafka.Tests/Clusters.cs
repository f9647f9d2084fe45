namespace Ottla.OlderKafka.Tests;

public sealed class KRaft39Cluster() : OlderCluster(ClusterKind.KRaft39);

public sealed class KRaft39Tests(KRaft39Cluster cluster) : OlderClusterTests<KRaft39Cluster>(cluster);

public sealed class ZooKeeper39Cluster() : OlderCluster(ClusterKind.ZooKeeper39);

public sealed class ZooKeeper39Tests(ZooKeeper39Cluster cluster) : OlderClusterTests<ZooKeeper39Cluster>(cluster);

public sealed class WithoutTopicIdsCluster() : OlderCluster(ClusterKind.WithoutTopicIds);

public sealed class WithoutTopicIdsTests(WithoutTopicIdsCluster cluster)
    : OlderClusterTests<WithoutTopicIdsCluster>(cluster);

public sealed class ZooKeeper28Cluster() : OlderCluster(ClusterKind.ZooKeeper28);

public sealed class ZooKeeper28Tests(ZooKeeper28Cluster cluster) : OlderClusterTests<ZooKeeper28Cluster>(cluster);
