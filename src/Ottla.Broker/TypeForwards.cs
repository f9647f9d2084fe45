using System.Runtime.CompilerServices;
using Ottla.Broker.Coordination;
using Ottla.Broker.Coordination.Consumer;
using Ottla.Broker.Coordination.Groups;
using Ottla.Broker.Coordination.Transactions;

// Programs compiled against a release look for these types of Ottla.Coordination in this assembly.
[assembly: TypeForwardedTo(typeof(Caller))]
[assembly: TypeForwardedTo(typeof(CommittedOffset))]
[assembly: TypeForwardedTo(typeof(GroupCoordinator))]
[assembly: TypeForwardedTo(typeof(GroupFigures))]
[assembly: TypeForwardedTo(typeof(GroupKind))]
[assembly: TypeForwardedTo(typeof(GroupOverrides))]
[assembly: TypeForwardedTo(typeof(GroupSettings))]
[assembly: TypeForwardedTo(typeof(ICoordinatorLog))]
[assembly: TypeForwardedTo(typeof(ITopicCatalog))]
[assembly: TypeForwardedTo(typeof(LogAppend))]
[assembly: TypeForwardedTo(typeof(LogBatch))]
[assembly: TypeForwardedTo(typeof(LogRead))]
[assembly: TypeForwardedTo(typeof(MigrationPolicy))]
[assembly: TypeForwardedTo(typeof(RawRecord))]
[assembly: TypeForwardedTo(typeof(TopicInfo))]
[assembly: TypeForwardedTo(typeof(TransactionEnd))]
[assembly: TypeForwardedTo(typeof(TransactionRules))]
[assembly: TypeForwardedTo(typeof(TransactionalWrite))]
