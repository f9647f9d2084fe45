using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.ClusterAdmin;

/// <summary>`ottla transactions`: lists and describes transactions, and finds and aborts hanging ones.</summary>
internal sealed class Transactions : CommandTool
{
    /// <summary>The default of `transaction.max.timeout.ms`, in minutes.</summary>
    private const int DefaultMaxTimeoutMinutes = 15;

    private static readonly CommandOption _servers = new(
        "bootstrap-server",
        CommandOption.NoShortName,
        "The brokers to bootstrap from, as HOST:PORT,...",
        Required: true
    );
    private static readonly CommandOption _config = new(
        "command-config",
        CommandOption.NoShortName,
        "Properties file for the admin client."
    );
    private static readonly CommandOption _version = new("version", 'v', "Print the version.", TakesValue: false);
    private static readonly CommandOption _duration = new(
        "duration-filter",
        CommandOption.NoShortName,
        "Only transactions that have been running for longer than this, in ms."
    )
    {
        IsLong = true,
    };
    private static readonly CommandOption _pattern = new(
        "transactional-id-pattern",
        CommandOption.NoShortName,
        "Only transactional ids that match this regular expression."
    );
    private static readonly CommandOption _transactionalId = new(
        "transactional-id",
        CommandOption.NoShortName,
        "The transactional id.",
        Required: true
    );

    /// <summary>Apache Kafka's tool spells the option differently for forceTerminateTransaction.</summary>
    private static readonly CommandOption _idToTerminate = new(
        "transactionalId",
        CommandOption.NoShortName,
        "The transactional id.",
        Required: true
    );
    private static readonly CommandOption _broker = new("broker-id", CommandOption.NoShortName, "The broker to query.")
    {
        IsInteger = true,
    };
    private static readonly CommandOption _topic = new("topic", CommandOption.NoShortName, "The topic.");
    private static readonly CommandOption _partition = new("partition", CommandOption.NoShortName, "The partition.")
    {
        IsInteger = true,
    };
    private static readonly CommandOption _requiredTopic = _topic with { Required = true };
    private static readonly CommandOption _requiredPartition = _partition with { Required = true };
    private static readonly CommandOption _maxTimeout = new(
        "max-transaction-timeout",
        CommandOption.NoShortName,
        "The maximum transaction timeout, in minutes; 15 by default."
    )
    {
        IsInteger = true,
    };

    private static readonly CommandOption _startOffset = new(
        "start-offset",
        CommandOption.NoShortName,
        "The first offset of the transaction."
    )
    {
        IsLong = true,
    };
    private static readonly CommandOption _producerId = new(
        "producer-id",
        CommandOption.NoShortName,
        "The producer id, for brokers before 3.0."
    )
    {
        IsLong = true,
    };
    private static readonly CommandOption _producerEpoch = new(
        "producer-epoch",
        CommandOption.NoShortName,
        "The producer epoch."
    )
    {
        IsInteger = true,
    };
    private static readonly CommandOption _coordinatorEpoch = new(
        "coordinator-epoch",
        CommandOption.NoShortName,
        "The coordinator's epoch."
    )
    {
        IsInteger = true,
    };

    private static readonly Command _list = new("list", "List transactional ids.", _duration, _pattern, Output);
    private static readonly Command _describe = new(
        "describe",
        "Show the coordinator's state for a transactional id.",
        _transactionalId,
        Output
    );
    private static readonly Command _describeProducers = new(
        "describe-producers",
        "Show the active producers of a partition.",
        _broker,
        _requiredTopic,
        _requiredPartition,
        Output
    );

    private static readonly Command _abort = new(
        "abort",
        "Abort a transaction in one partition.",
        _requiredTopic,
        _requiredPartition,
        _startOffset,
        _producerId,
        _producerEpoch,
        _coordinatorEpoch
    );

    private static readonly Command _findHanging = new(
        "find-hanging",
        "Find hanging transactions, which no coordinator will complete.",
        _broker,
        _maxTimeout,
        _topic,
        _partition,
        Output
    );

    private static readonly Command _forceTerminate = new(
        "forceTerminateTransaction",
        "Fence the producer of a transactional id and abort its transaction.",
        _idToTerminate
    );

    protected override CommandParser Parser { get; } =
        new(
            "kafka-transactions.sh",
            "Describes transactions, and finds and aborts hanging ones.",
            _list,
            _describe,
            _describeProducers,
            _abort,
            _findHanging,
            _forceTerminate
        )
        {
            GlobalOptions = [_servers, _config, _version],
        };

    protected override async Task<int> Run(ParsedCommand command, CliContext context)
    {
        using var admin = Clients.CreateAdmin(command.Text(_servers)!, command.Text(_config), context);
        if (command.Command == _list)
            await List(admin, command, context);
        else if (command.Command == _describe)
            await Describe(admin, command.Text(_transactionalId)!, context);
        else if (command.Command == _describeProducers)
            await DescribeProducers(admin, command, context);
        else if (command.Command == _abort)
            await Abort(admin, command, context);
        else if (command.Command == _findHanging)
            await FindHanging(admin, command, context);
        else
            await admin.Transactions.Fence(command.Text(_idToTerminate)!, context.Cancelled);
        return 0;
    }

    private static TopicPartition Partition(ParsedCommand command) =>
        new(command.Text(_requiredTopic)!, command.Int(_requiredPartition));

    private static Table TableOf(params string[] columns) =>
        new("\t", [.. columns.Select(name => (name, name.Length))]);

    private static async Task List(AdminClient admin, ParsedCommand command, CliContext context)
    {
        var table = TableOf("TransactionalId", "Coordinator", "ProducerId", "TransactionState");
        try
        {
            // -1 disables the duration filter.
            var minDurationMs = command.Has(_duration) ? command.Long(_duration) : -1;
            var (transactions, gap) = await admin.Transactions.ListAvailable(
                await admin.DescribeAll(context.Cancelled),
                command.Text(_pattern),
                minDurationMs,
                cancellation: context.Cancelled
            );
            if (gap is not null)
                context.Warn($"the list may be incomplete, because {gap}");
            foreach (var transaction in transactions)
                table.Add(transaction.Id, $"{transaction.Coordinator}", $"{transaction.ProducerId}", transaction.State);
        }
        catch (BrokerException refused)
        {
            throw new ToolException(
                $"Failed to list transactions: the `ListTransactions` request failed: {Failures.Message(refused)}"
            );
        }

        table.Write(context);
    }

    private static async Task Describe(AdminClient admin, string id, CliContext context)
    {
        var table = TableOf(
            "CoordinatorId",
            "TransactionalId",
            "ProducerId",
            "ProducerEpoch",
            "TransactionState",
            "TransactionTimeoutMs",
            "CurrentTransactionStartTimeMs",
            "TransactionDurationMs",
            "TopicPartitions"
        );
        try
        {
            var transaction = await admin.Transactions.Describe(id, context.Cancelled);
            var hasStarted = transaction.StartMs >= 0;
            table.Add(
                $"{transaction.Coordinator}",
                transaction.Id,
                $"{transaction.ProducerId}",
                $"{transaction.ProducerEpoch}",
                transaction.State,
                $"{transaction.TimeoutMs}",
                hasStarted ? $"{transaction.StartMs}" : "None",
                hasStarted ? $"{context.Time.GetUtcNow().ToUnixTimeMilliseconds() - transaction.StartMs}" : "None",
                string.Join(',', transaction.Partitions)
            );
        }
        catch (BrokerException refused)
        {
            var reason =
                refused.Code == ErrorCode.TransactionalIdNotFound
                    ? "the ID could not be found"
                    : Failures.Message(refused);
            throw new ToolException($"Failed to describe transaction state of transactional-id `{id}`: {reason}");
        }

        table.Write(context);
    }

    private static async Task DescribeProducers(AdminClient admin, ParsedCommand command, CliContext context)
    {
        var table = TableOf(
            "ProducerId",
            "ProducerEpoch",
            "LatestCoordinatorEpoch",
            "LastSequence",
            "LastTimestamp",
            "CurrentTransactionStartOffset"
        );
        int? broker = command.Has(_broker) ? command.Int(_broker) : null;
        foreach (var producer in await admin.Transactions.Producers(Partition(command), broker, context.Cancelled))
            table.Add(
                $"{producer.Id}",
                $"{producer.Epoch}",
                $"{producer.CoordinatorEpoch}",
                $"{producer.LastSequence}",
                $"{producer.LastTimestampMs}",
                producer.TransactionStart >= 0 ? $"{producer.TransactionStart}" : "None"
            );
        table.Write(context);
    }

    private static async Task Abort(AdminClient admin, ParsedCommand command, CliContext context)
    {
        var partition = Partition(command);
        if (command.Has(_startOffset))
        {
            var start = command.Long(_startOffset);
            var producers = await admin.Transactions.Producers(partition, cancellation: context.Cancelled);
            var found = producers.FirstOrDefault(p => p.TransactionStart == start)
                ?? throw new ToolException(
                    $"Could not find any open transactions starting at offset {start} on partition {partition}"
                );

            // The leader reports a negative coordinator epoch until a coordinator has written a marker for this
            // producer.
            await admin.Transactions.Abort(
                partition,
                found.Id,
                (short)found.Epoch,
                Math.Max(0, found.CoordinatorEpoch),
                context.Cancelled
            );
            return;
        }

        if (!command.Has(_producerId) || !command.Has(_producerEpoch) || !command.Has(_coordinatorEpoch))
            throw new ToolException(
                "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with --producer-id, "
                    + "--producer-epoch, and --coordinator-epoch (for older brokers)"
            );
        await admin.Transactions.Abort(
            partition,
            command.Long(_producerId),
            (short)command.Int(_producerEpoch),
            Math.Max(0, command.Int(_coordinatorEpoch)),
            context.Cancelled
        );
    }

    /// <summary>
    /// An old open transaction is hanging if no transactional ID has its producer ID, or if that ID's transaction does
    /// not include the partition.
    /// </summary>
    private static async Task FindHanging(AdminClient admin, ParsedCommand command, CliContext context)
    {
        if (!command.Has(_topic) && !command.Has(_broker))
            throw new ToolException(
                "The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search"
            );
        if (command.Has(_partition) && !command.Has(_topic))
            throw new ToolException("The --partition argument requires --topic to be provided");
        var now = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var oldOpenTransactions = await FindOldOpenTransactions(admin, command, now, context);

        // Ask the coordinators which partitions belong to the current transactions of these producers.
        var (knownToCoordinators, gap) =
            oldOpenTransactions.Count == 0
                ? TransactionList.Empty
                : await admin.Transactions.ListAvailable(
                    await admin.DescribeAll(context.Cancelled),
                    producerIds: [.. oldOpenTransactions.Select(o => o.Producer.Id).Distinct()],
                    cancellation: context.Cancelled
                );
        var unknownProducers = oldOpenTransactions
            .Select(open => open.Producer.Id)
            .Except(knownToCoordinators.Select(listed => listed.ProducerId))
            .ToList();
        if (unknownProducers.Count > 0 && gap is not null)
            throw new ToolException(
                $"Cannot tell whether the transactions of producer {NameList.Of(unknownProducers)} hang, "
                    + $"because {gap}. Retry later. If the coordinator is lost for good, use describe-producers."
            );

        var ongoing = new HashSet<(long ProducerId, TopicPartition Partition)>();
        foreach (var listed in knownToCoordinators)
        {
            var transaction = await admin.Transactions.Describe(listed.Id, context.Cancelled);
            foreach (var partition in transaction.Partitions)
                ongoing.Add((listed.ProducerId, partition));
        }

        var hanging = oldOpenTransactions.FindAll(open => !ongoing.Contains((open.Producer.Id, open.Partition)));
        PrintHanging(hanging, now, context);

        // ACLs can distort the result in two ways: they hide topics from the search, and transactional IDs from the
        // list.
        if (!command.Has(_topic))
            await new FollowUpWarnings(admin, context).WarnOfHiddenTopics(_ => true);
        if (unknownProducers.Count > 0)
            context.Warn(
                "a running transaction also appears to hang if this user may not describe its transactional id"
            );
    }

    /// <summary>
    /// Finds the open transactions whose producer has been idle for longer than the maximum transaction timeout.
    /// </summary>
    private static async Task<List<(TopicPartition Partition, ProducerDescription Producer)>> FindOldOpenTransactions(
        AdminClient admin,
        ParsedCommand command,
        long nowMs,
        CliContext context
    )
    {
        var maxTimeoutMinutes = command.Has(_maxTimeout) ? command.Int(_maxTimeout) : DefaultMaxTimeoutMinutes;
        var found = new List<(TopicPartition Partition, ProducerDescription Producer)>();
        foreach (var partition in await PartitionsToSearch(admin, command, context))
        {
            foreach (var producer in await admin.Transactions.Producers(partition, cancellation: context.Cancelled))
            {
                var hasOpenTransaction = producer.TransactionStart >= 0;
                var idleMs = nowMs - producer.LastTimestampMs;
                if (hasOpenTransaction && idleMs > maxTimeoutMinutes * 60_000L)
                    found.Add((partition, producer));
            }
        }

        return found;
    }

    private static void PrintHanging(
        List<(TopicPartition Partition, ProducerDescription Producer)> hanging,
        long nowMs,
        CliContext context
    )
    {
        var table = TableOf(
            "Topic",
            "Partition",
            "ProducerId",
            "ProducerEpoch",
            "CoordinatorEpoch",
            "StartOffset",
            "LastTimestamp",
            "Duration(min)"
        );
        foreach (var (partition, producer) in hanging)
            table.Add(
                partition.Topic,
                $"{partition.Partition}",
                $"{producer.Id}",
                $"{producer.Epoch}",
                $"{producer.CoordinatorEpoch}",
                $"{producer.TransactionStart}",
                $"{producer.LastTimestampMs}",
                $"{(nowMs - producer.LastTimestampMs) / 60_000}"
            );

        table.Write(context);
    }

    private static async Task<IReadOnlyList<TopicPartition>> PartitionsToSearch(
        AdminClient admin,
        ParsedCommand command,
        CliContext context
    )
    {
        IReadOnlyList<string> topics = command.Text(_topic) is { } topic
            ? [topic]
            : [.. (await admin.ListTopics(includeInternal: true, context.Cancelled)).Select(t => t.Name)];
        var partitions = new List<TopicPartition>();
        foreach (var described in await admin.DescribeTopics(topics, cancellation: context.Cancelled))
        {
            BrokerException.ThrowIf(described.Error);
            foreach (var partition in described.Partitions)
            {
                var matchesBroker = !command.Has(_broker) || IsOnBroker(partition, command.Int(_broker));
                var matchesIndex = !command.Has(_partition) || partition.Index == command.Int(_partition);
                if (!matchesBroker || !matchesIndex)
                    continue;

                var name = new TopicPartition(described.Name, partition.Index);
                if (command.Has(_broker) && partition.Leader < 0)
                    throw new ToolException(
                        $"Cannot search {name}, because it has no leader. "
                            + "Start its brokers, or search the available topics with --topic."
                    );
                partitions.Add(name);
            }
        }

        return partitions;
    }

    /// <summary>
    /// An offline partition counts for each of its replicas, so that the search fails instead of finding nothing.
    /// </summary>
    private static bool IsOnBroker(PartitionDescription partition, int broker) =>
        partition.Leader >= 0 ? partition.Leader == broker : partition.Replicas.Contains(broker);
}
