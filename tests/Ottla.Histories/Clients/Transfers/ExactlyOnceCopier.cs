using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Groups;
using Ottla.Network;
using Ottla.Protocol.Primitives;

namespace Ottla.Histories.Clients.Transfers;

/// <summary>
/// Copies a partition to another topic exactly once, by committing the copies and the source offset in one transaction.
/// </summary>
/// <remarks>
/// After any error or timeout, a new producer fences the old one and continues from the committed offset. Some
/// transactions are aborted on purpose, and some producers end in the middle of one.
/// </remarks>
internal sealed class ExactlyOnceCopier(
    ITestEnvironment environment,
    TopicPartition source,
    TopicPartition target,
    TransactionKind kind
)
{
    private const int PollMs = 3_000;
    private const int AbortOneOf = 5;
    private const int DieOneOf = 40;
    private const int CheckOffsetOneOf = 4;
    private const int PauseMs = 200;

    private string Name => $"copy-{source.Partition}";

    public bool ShouldStop { get; set; }

    /// <summary>The number of commits that the coordinator confirmed.</summary>
    public int Committed { get; private set; }

    /// <summary>The source offset up to which the copy is confirmed.</summary>
    public long Next { get; private set; }

    public async Task Run()
    {
        while (!ShouldStop)
        {
            var (options, platform) = environment.Client(Name);
            using var cluster = new Cluster(options, platform);
            ITransactions transactions =
                kind == TransactionKind.OfProducer
                    ? new ProducerTransactions(options, platform, Name, target)
                    : new Transactions(cluster, Name, target, kind == TransactionKind.Old);
            try
            {
                await CopyUntilFailure(transactions, cluster, options, platform).ConfigureAwait(false);
            }
            catch (BrokerException refused)
            {
                environment.AddToTrace("gives a transaction up", Name, refused.Message);
                await environment.Delay(PauseMs).ConfigureAwait(false);
            }
            finally
            {
                await transactions.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task<Offset> StableOffset(Cluster cluster, GroupOffsets group)
    {
        var committed = await cluster
            .Retry("offsets", cluster.Options.ApiTimeoutMs, token => group.FetchCommitted([source], token), default)
            .ConfigureAwait(false);
        return committed.TryGetValue(source, out var found) ? found.Offset : Offset.Zero;
    }

    private async Task CopyUntilFailure(
        ITransactions transactions,
        Cluster cluster,
        ClientOptions options,
        NetworkPlatform platform
    )
    {
        await transactions.Begin().ConfigureAwait(false);
        var group = new GroupOffsets(new CoordinatorLocator(cluster, Name), Name);
        var next = await StableOffset(cluster, group).ConfigureAwait(false);
        if (next.Value < Next)
            environment.ReportViolation(
                $"{Name} committed offset {Next} of {source} in a transaction, and finds {next}"
            );
        Next = next.Value;
        var consumer = new Consumer(
            options,
            new ConsumerOptions { AutoOffsetReset = AutoOffsetReset.None, FetchMaxWaitMs = PollMs },
            platform
        );
        try
        {
            consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [source] = StartAt.At(next) });
            while (!ShouldStop)
            {
                var records = await consumer.Poll(PollMs).ConfigureAwait(false);
                if (records.Count == 0)
                    continue;
                var isAborted = environment.Random.Next(AbortOneOf) == 0;
                await transactions.Write([.. records.Select(record => record.Value!.Value)]).ConfigureAwait(false);
                await transactions.Commit(source, records[^1].Offset + 1).ConfigureAwait(false);
                if (environment.Random.Next(DieOneOf) == 0)
                    return;
                await transactions.End(!isAborted).ConfigureAwait(false);
                environment.AddToTrace(
                    isAborted ? "aborted" : "copied",
                    Name,
                    $"{source} from {next} to",
                    records[^1].Offset.Value
                );
                if (isAborted)
                    consumer.Seek(source, StartAt.At(next));
                else
                    (next, Committed) = (records[^1].Offset + 1, Committed + 1);
                Next = next.Value;
                if (
                    environment.Random.Next(CheckOffsetOneOf) == 0
                    && await StableOffset(cluster, group).ConfigureAwait(false) is var found
                    && found != next
                )
                    environment.ReportViolation(
                        $"{Name} {(isAborted ? "aborted" : "committed")} a transaction, and finds offset {found} of {source} instead of {next}"
                    );
            }
        }
        finally
        {
            await consumer.DisposeAsync().ConfigureAwait(false);
        }
    }
}
