using System.Text;
using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Histories.Clients.Transfers;

/// <summary>
/// Begins each transaction with a new transactional ID, as a Flink sink does, so the partition never knows its
/// producer. It alternates between the transaction versions, and aborts, so that no reader expects its records.
/// </summary>
internal sealed class CheckpointingSink(ITestEnvironment environment, TopicPartition target)
{
    private const string Name = "sink";
    private const int TimeoutMs = 10_000;
    private const int IntervalMsMax = 2_000;
    private const int PauseMsMax = 1_500;

    public bool ShouldStop { get; set; }

    public async Task Run()
    {
        var (options, platform) = environment.Client(Name);
        using var cluster = new Cluster(options, platform);
        for (var checkpoint = 0; !ShouldStop; checkpoint++)
        {
            await WriteAndAbort(cluster, $"{Name}-{checkpoint}", isOld: checkpoint % 2 == 0).ConfigureAwait(false);
            await environment.Delay(environment.Random.Next(IntervalMsMax)).ConfigureAwait(false);
        }
    }

    private async Task WriteAndAbort(Cluster cluster, string id, bool isOld)
    {
        var transactions = new Transactions(cluster, id, target, isOld, TimeoutMs)
        {
            Pause = () => environment.Delay(environment.Random.Next(PauseMsMax)),
            OnOvertaken = environment.ReportViolation,
        };
        try
        {
            ReadOnlyMemory<byte> value = Encoding.UTF8.GetBytes(id);
            await transactions.Begin().ConfigureAwait(false);
            await transactions.Write([value, value, value]).ConfigureAwait(false);
            await transactions.End(isCommitted: false).ConfigureAwait(false);
        }
        catch (BrokerException refused)
        {
            environment.AddToTrace("gives a transaction up", id, refused.Message);
        }
        finally
        {
            await transactions.DisposeAsync().ConfigureAwait(false);
        }
    }
}
