using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Scrubbing;

/// <summary>Starts a scrub pass on one broker and polls its status.</summary>
/// <remarks>In a scrub pass, the broker reads its replicas from disk and repairs damage from other replicas.</remarks>
/// <param name="topics">The topics to check. An empty set means all.</param>
/// <param name="acceptsLoss">Whether the broker may give up damaged records that no online replica has.</param>
internal sealed class BrokerScrubClient(AdminClient admin, int broker, IReadOnlySet<string> topics, bool acceptsLoss)
{
    /// <summary>
    /// More than one failure is tolerated, because a connection may have been closed only for being idle.
    /// </summary>
    private const int FailuresMax = 3;

    /// <summary>
    /// Scrubbing has no Kafka API. The envelope carries its requests over the broker's Kafka listener.
    /// </summary>
    private static readonly ServiceEnvelope _envelope = new(ScrubRequest.Service);

    /// <summary>A status repeats earlier events, so those that were already returned are remembered.</summary>
    private readonly HashSet<string> _reportedEvents = [];
    private int _consecutiveFailures;

    public int Broker => broker;

    public ScrubStatus? Status { get; private set; }

    /// <summary>Why the broker's logs were not all checked; null if they were.</summary>
    public string? IncompleteReason { get; private set; }

    /// <summary>
    /// Whether polling can stop: there is a problem, or the broker has finished reading and has no repairs in progress.
    /// </summary>
    public bool IsFinished =>
        IncompleteReason is not null || Status is { HasStarted: true, Progress.IsRunning: false, Repairing: 0 };

    /// <summary>
    /// Returns the findings and repairs that are new. A broker that has restarted begins its pass again.
    /// </summary>
    /// <exception cref="BrokerException">The request was denied.</exception>
    public async Task<IReadOnlyList<string>> Poll(CancellationToken cancellation)
    {
        try
        {
            var connection = await admin.Calls.Cluster.ConnectToNode(broker, ConnectionPurpose.Data, cancellation);
            var hasStarted = Status is { HasStarted: true };
            var request = new ScrubRequest(StartsPass: !hasStarted, topics) { AcceptsLoss = acceptsLoss };
            Status = ScrubStatus.Parse(await _envelope.Send(connection, request.Format(), cancellation));
            _consecutiveFailures = 0;

            if (IsFinished && Status.Progress.Skipped > 0)
                IncompleteReason = "a log directory is offline or full, or it has no file descriptors left";
            List<string> newEvents = [];
            foreach (var line in Status.Events)
            {
                if (_reportedEvents.Add(line))
                    newEvents.Add(line);
            }

            return newEvents;
        }
        catch (BrokerException failure) when (!failure.Code.IsDenial())
        {
            // A broker without the scrub service closes the connection instead of responding.
            var lacksService = Status is null && ServiceCalls.WasClosed(failure);
            _consecutiveFailures++;
            if (_consecutiveFailures == FailuresMax)
                IncompleteReason = lacksService
                    ? "it runs Apache Kafka, and a scrub needs Ottla"
                    : Failures.Message(failure);
            return [];
        }
    }
}
