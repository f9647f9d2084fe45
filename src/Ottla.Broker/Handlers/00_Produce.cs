using System.Runtime.ExceptionServices;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Producing;
using Ottla.Broker.Replication;
using Ottla.Broker.Transactions;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Handlers;

/// <summary>Produce, key 0, versions 3 to 13: appends one batch to each partition that is named.</summary>
/// <remarks>
/// v3: record batches of magic 2. v5: the log start offset. v8: the invalid records (KIP-467). v9: flexible. v10: leader hints (KIP-951).
/// v11: TRANSACTION_ABORTABLE. v12: the broker adds the partition to the producer's transaction (KIP-890). v13: topic IDs (KIP-516).
/// A request has two stages. First its batches are validated and appended, on the connection's thread unless a partition is busy or slow.
/// Then it releases its frame and waits for the commit. If all its batches have a producer ID, the next request is appended meanwhile.
/// Without producer IDs, a leader change would duplicate every pipelined request.
/// </remarks>
internal sealed class Produce(PartitionFinder finder, TransactionGate gate, AppendBackPressure backPressure, TimeProvider time)
    : IHandler<ProduceRequest, ProduceResponse>
{
    /// <summary>Up to this size, a batch costs less than its system call, so it shares one with other requests.</summary>
    private const int SharedWriteBytesMax = 4 << 10;

    public static VersionRange Versions => new(3, 13);

    public required Expirations Expirations { get; init; }

    public required PipeliningSupport Pipelining { get; init; }

    /// <summary>Learns which clients bring new producer IDs. The logs enforce it.</summary>
    public StateLimit? ProducerLimit { get; init; }

    public ValueTask<ProduceResponse?> Handle(ProduceRequest request, RequestContext context)
    {
        var call = new Call(request, context);
        if (backPressure.IsOverBudget(context) && call.WantsResponse && HasStuckPartition(request, context))
        {
            DropReferencesToFrame(request);
            context.ReleaseFrame();
            return backPressure.DropWhenThereIsRoom<ProduceResponse?>(context);
        }

        if (request.TransactionalId is not null) return AppendInTransaction(call);
        var isSmall = request.TopicData is [{ PartitionData: [{ Records.Memory.Length: <= SharedWriteBytesMax }] }];
        return isSmall && context.Turn is { } turn ? AppendAtEndOfTurn(call, turn) : AppendNow(call);
    }

    private ValueTask<ProduceResponse?> AppendNow(Call call)
    {
        try
        {
            foreach (var topic in call.Request.TopicData)
            {
                var admission = AdmissionOf(call, topic);
                foreach (var data in topic.PartitionData)
                {
                    if (admission.Admit(data, time) is not { } batch) continue;
                    if (AppendOrQueue(call, batch, PendingOf(call, batch))) batch.Prepared.Dispose();
                }
            }
        }
        catch (Exception fault) when (call.Queued is not null && fault is not InvariantException)
        {
            // Queued batches still use the frame, so the request must wait for them first.
            return CommitAfterQueues(call, ExceptionDispatchInfo.Capture(fault));
        }

        return call.Queued is null ? Commit(call) : CommitAfterQueues(call, fault: null);
    }

    /// <summary>Small requests that arrive in one polling round share a write.</summary>
    private async ValueTask<ProduceResponse?> AppendAtEndOfTurn(Call call, Turn turn)
    {
        var topic = call.Request.TopicData[0];
        if (AdmissionOf(call, topic).Admit(topic.PartitionData[0], time) is { } batch)
        {
            using var prepared = batch.Prepared;
            var append = batch.Partition.Appends.Add(PendingOf(call, batch), call.WantsAllReplicas, turn);
            await turn.Ended;
            await backPressure.WaitFor(batch.Partition, append, call.WantsResponse, call.Context).ConfigureAwait(false);
            SetResult(call, batch, append.Outcome(out var appended), appended);
        }

        return await Commit(call).ConfigureAwait(false);
    }

    /// <summary>All batches are validated, verified with one request to the transaction coordinator, and then appended.</summary>
    private async ValueTask<ProduceResponse?> AppendInTransaction(Call call)
    {
        List<(AdmittedBatch Batch, TransactionGate.Entry? Entry)> gated = [];
        try
        {
            foreach (var topic in call.Request.TopicData)
            {
                var admission = AdmissionOf(call, topic);
                foreach (var data in topic.PartitionData)
                {
                    if (admission.Admit(data, time) is not { Prepared.Pending.Header: var header } batch) continue;
                    gated.Add((batch, header.IsTransactional ? new(batch.Partition, header) : null));
                }
            }

            await LeaveThreadIfSlow().ConfigureAwait(false);
            var (id, context) = (call.Request.TransactionalId!, call.Context);
            List<TransactionGate.Entry> entries = [.. gated.Select(static batch => batch.Entry).OfType<TransactionGate.Entry>()];
            if (entries.Count > 0) await gate.Admit(id, entries, context.ApiVersion, context.Ending).ConfigureAwait(false);
            foreach (var (batch, entry) in gated)
            {
                if (entry is { Error: not ErrorCode.None }) SetResult(call, batch, PartitionAppend.Refused(entry.Error), default);
                else AppendOrQueue(call, batch, PendingOf(call, batch) with { Verification = entry?.Verification });
            }
        }
        finally
        {
            await WaitForQueues(call).ConfigureAwait(false);
            await LeaveThreadIfSlow().ConfigureAwait(false);
            EndVerifications();
        }

        return await Commit(call).ConfigureAwait(false);

        // Beginning and ending a verification take the writer lock.
        Task LeaveThreadIfSlow() => gated.Find(static entry =>
            entry.Batch.Partition.Stalls.IsSlow).Batch.Partition?.Stalls.LeaveThreadIfSlow() ?? Task.CompletedTask;

        void EndVerifications()
        {
            foreach (var (batch, entry) in gated)
            {
                entry?.End();
                batch.Prepared.Dispose();
            }

            // The batches refer to the frame, and this method still waits for the commit.
            gated.Clear();
        }
    }

    private BatchAdmission AdmissionOf(Call call, ProduceRequest.TopicProduceData topic) =>
        new(finder, call.Context, call.Request, topic, call.Response);

    private static PendingBatch PendingOf(Call call, in AdmittedBatch batch) =>
        batch.Prepared.Pending with { KeepsSequence = ProducerSoftware.KeepsSequence(call.Context.Software.Name) };

    /// <summary>Returns false if the batch was queued.</summary>
    private bool AppendOrQueue(Call call, in AdmittedBatch batch, PendingBatch pending)
    {
        var appends = batch.Partition.Appends;
        var isAppended = appends.TryAppendNow(ref pending, call.WantsAllReplicas, out var outcome);
        if (isAppended) SetResult(call, batch, outcome, pending);
        else (call.Queued ??= []).Add((batch, appends.Add(pending, call.WantsAllReplicas, turn: null)));
        return isAppended;
    }

    private async ValueTask WaitForQueues(Call call)
    {
        if (call.Queued is null) return;
        foreach (var (batch, append) in call.Queued)
            await backPressure.WaitFor(batch.Partition, append, call.WantsResponse, call.Context).ConfigureAwait(false);
    }

    private async ValueTask<ProduceResponse?> CommitAfterQueues(Call call, ExceptionDispatchInfo? fault)
    {
        await WaitForQueues(call).ConfigureAwait(false);
        foreach (var (batch, _) in call.Queued!) batch.Prepared.Dispose();
        fault?.Throw();
        return await Commit(call).ConfigureAwait(false);
    }

    private void SetResult(Call call, in AdmittedBatch batch, in PartitionAppend outcome, in PendingBatch appended)
    {
        var partition = batch.Partition;
        var result = batch.Results[batch.Index] = ProduceResults.OfAppend(partition, outcome.Error, appended);
        result.Index = partition.Name.Partition;
        if (appended.IsOfNewProducer) NoteNewProducer(result, call.Context.Creator);
        call.MayPipeline = call.MayPipeline && appended.Header.HasProducerId && Pipelining.Covers(partition);
        var bytes = batch.Prepared.Pending.Bytes.Length;
        call.Context.Topics?.Note(partition.Name.Topic, writes: true, result.ErrorCode == ErrorCode.None ? bytes : 0);
        if (result.ErrorCode != ErrorCode.None) partition.Topic.Traffic.ProduceFailed(result.ErrorCode, bytes);
        else if (outcome.Committed != OffsetWaits.Passed) (call.Uncommitted ??= []).Add(new(result, outcome.Committed));
    }

    private void NoteNewProducer(ProduceResponse.PartitionProduceResponse result, Creator creator)
    {
        var bytes = StateKind.ProducerIds.ItemBytes;
        if (result.ErrorCode == ErrorCode.PolicyViolation) result.ErrorMessage = ProducerLimit?.Refuse(creator, bytes);
        else ProducerLimit?.NoteCreated(creator, bytes);
    }

    /// <summary>The second stage. Every batch has been appended or refused.</summary>
    private ValueTask<ProduceResponse?> Commit(Call call)
    {
        if (call.Queued is not null) SetQueuedResults(call);
        var context = call.Context;
        context.HasProduced();
        DropReferencesToFrame(call.Request);
        var hints = new LeaderHints(finder, context.ApiVersion, BatchAdmission.HasTopicIds(context), context.ListenerName);
        if (call.Uncommitted is null)
        {
            hints.AddTo(call.Response);
            return new(ResponseOf(call));
        }

        context.ReleaseFrame();
        var commit = new ProduceCommit(call.Response, call.Uncommitted, hints, Expirations)
        {
            TimeoutMs = call.Request.TimeoutMs,
            Time = time,
            Ending = context.Ending,
        };
        if (!call.MayPipeline || !call.WantsResponse) return RespondAfter(commit, call);
        context.NoteAppended(commit);
        return new(call.Response);
    }

    private void SetQueuedResults(Call call)
    {
        foreach (var (batch, append) in call.Queued!) SetResult(call, batch, append.Outcome(out var appended), appended);
        call.Queued = null;
    }

    private static async ValueTask<ProduceResponse?> RespondAfter(ProduceCommit commit, Call call)
    {
        await commit.Wait().ConfigureAwait(false);
        return ResponseOf(call);
    }

    private static ProduceResponse? ResponseOf(Call call)
    {
        if (call.WantsResponse) return call.Response;
        var topics = call.Response.Responses;
        if (topics.TrueForAll(topic => topic.PartitionResponses.TrueForAll(result => result.ErrorCode == ErrorCode.None))) return null;
        throw new MalformedMessageException(
            "records with acks=0 that cannot be appended; closing the connection is the only way to notify the client");
    }

    private bool HasStuckPartition(ProduceRequest request, RequestContext context) => request.TopicData.Exists(topic =>
        finder.FindTopic(topic.Name, topic.TopicId, BatchAdmission.HasTopicIds(context)) is { } hosted
        && topic.PartitionData.Exists(data => hosted.Find(data.Index)?.Stalls.IsStuck == true));

    /// <summary>Any reference would keep a large frame alive, and uncounted, while this or an earlier response waits.</summary>
    private static void DropReferencesToFrame(ProduceRequest request)
    {
        request.UnknownTags = null;
        foreach (var topic in request.TopicData)
        {
            topic.UnknownTags = null;
            foreach (var partition in topic.PartitionData)
            {
                partition.Records = Records.Null;
                partition.UnknownTags = null;
            }
        }
    }

    /// <summary>The state of one request until its handler ends.</summary>
    private sealed record Call(ProduceRequest Request, RequestContext Context)
    {
        public ProduceResponse Response { get; } = new();

        public bool WantsResponse => Request.Acks != BatchAdmission.NoAcks;

        public bool WantsAllReplicas => Request.Acks == BatchAdmission.AllAcks;

        public bool MayPipeline { get; set; } = Context.MayPipeline;

        public List<(AdmittedBatch Batch, QueuedAppend Append)>? Queued { get; set; }

        public List<UncommittedBatch>? Uncommitted { get; set; }
    }
}
