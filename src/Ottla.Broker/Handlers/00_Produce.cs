using System.Runtime.ExceptionServices;
using Ottla.Broker.Cluster;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Transactions;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Loops;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Handlers;

/// <summary>Produce, key 0, versions 3 to 13: appends one batch to each partition that is named.</summary>
/// <remarks>
/// v3: record batches of magic 2. v5: the log start offset in the answer. v8: the records at fault (KIP-467). v9: flexible. v10: where the
/// leader is now (KIP-951).
/// v11: TRANSACTION_ABORTABLE. v12: the broker adds the partition to the producer's transaction (KIP-890). v13: topics by id (KIP-516).
/// Batches of a transaction pass its coordinator's gate first (<see cref="TransactionGate"/>).
/// Batches are validated and written on the connection's thread, unless their partition is busy or slow (<see cref="AppendQueue"/>).
/// acks=all is answered when every in-sync replica has the records, or at the request's timeout. The frame is released before that wait.
/// acks=0 has no answer; a client whose records are refused then learns it by the closed connection, as from Kafka.
/// </remarks>
internal sealed class Produce(PartitionFinder finder, TransactionGate gate, AppendBackPressure backPressure, TimeProvider time)
    : IHandler<ProduceRequest, ProduceResponse>
{
    private const short NoAcks = 0;
    private const short LeaderAcks = 1;
    private const short AllAcks = -1;

    /// <summary>Up to here a batch shares its write with those that have come together with it; beyond it the bytes are what
    /// costs.</summary>
    private const int SharedBytesMax = 4 << 10;

    public static VersionRange Versions => new(3, 13);

    /// <summary>Learns of waits that were too short.</summary>
    public Expirations Expirations { get; init; } = new();

    /// <summary>Learns which clients bring new producer IDs. The logs enforce it.</summary>
    public StateLimit? ProducerLimit { get; init; }

    public ValueTask<ProduceResponse?> Handle(ProduceRequest request, RequestContext context)
    {
        if (backPressure.IsOverBudget(context) && request.Acks != NoAcks && HasStuckPartition(request, context))
        {
            ReleaseRecords(request, context);
            return backPressure.DropWhenThereIsRoom<ProduceResponse?>(context);
        }

        if (request.TransactionalId is not null) return InTransaction(request, context);
        if (request.TopicData is [{ PartitionData: [var only] } topic] && only.Records.Memory.Length <= SharedBytesMax && context.Turn is { } turn)
            return Share(request, topic, only, context, turn);
        var response = new ProduceResponse();
        var waits = default(Waits);
        ExceptionDispatchInfo? fault = null;
        try
        {
            foreach (var produced in request.TopicData)
            {
                var hosted = Find(produced, context);
                var answers = new ProduceResponse.TopicProduceResponse { Name = produced.Name, TopicId = produced.TopicId };
                response.Responses.Add(answers);
                foreach (var data in produced.PartitionData)
                {
                    if (Take(hosted, produced, data, request, context, answers) is not { } batch) continue;
                    if (TryAppend(batch, batch.Prepared.Pending, request.Acks, ref waits)) batch.Prepared.Dispose();
                }
            }
        }
        catch (Exception thrown) when (waits.Queued is not null && thrown is not InvariantException)
        {
            // Queued batches still use the frame, so the request must wait for them first.
            fault = ExceptionDispatchInfo.Capture(thrown);
        }

        return waits.Queued is null ? Finish(response, waits.Commits, request, context) : AfterQueues(response, waits, request, context, fault);
    }

    /// <summary>Small requests that came in one turn share a write.</summary>
    private async ValueTask<ProduceResponse?> Share(
        ProduceRequest request, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData produced, RequestContext context, Turn turn)
    {
        var answers = new ProduceResponse.TopicProduceResponse { Name = topic.Name, TopicId = topic.TopicId };
        List<Pending>? commits = null;
        if (Take(Find(topic, context), topic, produced, request, context, answers) is { } batch)
        {
            using var prepared = batch.Prepared;
            var append = batch.Partition.Appends.Add(prepared.Pending, request.Acks == AllAcks, turn);
            await turn.Ended;
            await backPressure.WaitFor(batch.Partition, append, request.Acks != NoAcks, context).ConfigureAwait(false);
            Settle(batch, append.Outcome(out var appended), appended, ref commits);
        }

        return await Finish(new() { Responses = [answers] }, commits, request, context).ConfigureAwait(false);
    }

    /// <summary>All batches of a transactional producer are checked, then its coordinator is asked once, and then they are appended.</summary>
    private async ValueTask<ProduceResponse?> InTransaction(ProduceRequest request, RequestContext context)
    {
        var response = new ProduceResponse();
        var waits = default(Waits);
        List<(Batch Batch, TransactionGate.Entry? Entry)> gated = [];
        try
        {
            foreach (var topic in request.TopicData)
            {
                var hosted = Find(topic, context);
                var answers = new ProduceResponse.TopicProduceResponse { Name = topic.Name, TopicId = topic.TopicId };
                response.Responses.Add(answers);
                foreach (var produced in topic.PartitionData)
                {
                    if (Take(hosted, topic, produced, request, context, answers) is not { Prepared.Pending.Header: var header } batch) continue;
                    gated.Add((batch, header.IsTransactional ? new(batch.Partition, header) : null));
                }
            }

            await LeaveThreadIfSlow().ConfigureAwait(false);
            List<TransactionGate.Entry> entries = [.. gated.Select(static batch => batch.Entry).OfType<TransactionGate.Entry>()];
            if (entries.Count > 0) await gate.Admit(request.TransactionalId!, entries, context.ApiVersion, context.Ending).ConfigureAwait(false);
            foreach (var (batch, entry) in gated)
            {
                if (entry is { Error: not ErrorCode.None and var refusal }) Settle(batch, PartitionAppend.Refused(refusal), default, ref waits.Commits);
                else TryAppend(batch, batch.Prepared.Pending with { Verification = entry?.Verification }, request.Acks, ref waits);
            }
        }
        finally
        {
            await WhenAppended(waits, request, context).ConfigureAwait(false);
            await LeaveThreadIfSlow().ConfigureAwait(false);
            EndAll();
        }

        SettleQueued(ref waits);
        return await Finish(response, waits.Commits, request, context).ConfigureAwait(false);

        // Beginning and ending a verification take the writer lock.
        Task LeaveThreadIfSlow() => gated.Find(static entry =>
            entry.Batch.Partition.Stalls.IsSlow).Batch.Partition?.Stalls.LeaveThreadIfSlow() ?? Task.CompletedTask;

        void EndAll()
        {
            foreach (var (batch, entry) in gated)
            {
                entry?.End();
                batch.Prepared.Dispose();
            }
        }
    }

    /// <summary>Adds the partition's place to the response. Returns null if the batch is refused.</summary>
    private Batch? Take(
        HostedTopic? hosted, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData produced, ProduceRequest request, RequestContext context,
        ProduceResponse.TopicProduceResponse answers)
    {
        var refused = Prepare(hosted, topic, produced, request.Acks, context, out var partition, out var prepared, request.TransactionalId);
        answers.PartitionResponses.Add(refused!);
        if (refused is null) return new(partition!, prepared, answers, answers.PartitionResponses.Count - 1, context);
        prepared.Dispose();
        refused.Index = produced.Index;
        Count(hosted, refused, produced.Records.Length);
        return null;
    }

    /// <summary>Appends now, or else queues the batch and returns false.</summary>
    private bool TryAppend(in Batch batch, PendingBatch pending, short acks, ref Waits waits)
    {
        if (batch.Partition.Appends.TryAppendNow(ref pending, acks == AllAcks, out var outcome))
        {
            Settle(batch, outcome, pending, ref waits.Commits);
            return true;
        }

        (waits.Queued ??= []).Add((batch, batch.Partition.Appends.Add(pending, acks == AllAcks, turn: null)));
        return false;
    }

    private void Settle(in Batch batch, in PartitionAppend outcome, in PendingBatch appended, ref List<Pending>? commits)
    {
        var answer = batch.Answers.PartitionResponses[batch.At] = Answer(batch.Partition, outcome.Error, appended);
        answer.Index = batch.Partition.Name.Partition;
        if (appended.IsOfNewProducer) NoteNewProducer(answer, batch.Client.Creator);
        Count(batch.Partition.Topic, answer, batch.Prepared.Pending.Bytes.Length);
        if (answer.ErrorCode == ErrorCode.None && !ReferenceEquals(outcome.Committed, OffsetWaits.Passed)) (commits ??= []).Add(new(answer, outcome.Committed));
    }

    private void NoteNewProducer(ProduceResponse.PartitionProduceResponse answer, Creator creator)
    {
        var bytes = StateKind.ProducerIds.ItemBytes;
        if (answer.ErrorCode == ErrorCode.PolicyViolation) answer.ErrorMessage = ProducerLimit?.Refuse(creator, bytes);
        else ProducerLimit?.NoteCreated(creator, bytes);
    }

    private void SettleQueued(ref Waits waits)
    {
        foreach (var (batch, append) in waits.Queued ?? []) Settle(batch, append.Outcome(out var appended), appended, ref waits.Commits);
        waits.Queued = null;
    }

    private async ValueTask WhenAppended(Waits waits, ProduceRequest request, RequestContext context)
    {
        if (waits.Queued is null) return;
        foreach (var (batch, append) in waits.Queued) await backPressure.WaitFor(batch.Partition, append, request.Acks != NoAcks, context).ConfigureAwait(false);
    }

    private async ValueTask<ProduceResponse?> AfterQueues(
        ProduceResponse response, Waits waits, ProduceRequest request, RequestContext context, ExceptionDispatchInfo? fault)
    {
        await WhenAppended(waits, request, context).ConfigureAwait(false);
        foreach (var (batch, _) in waits.Queued!) batch.Prepared.Dispose();
        fault?.Throw();
        SettleQueued(ref waits);
        return await Finish(response, waits.Commits, request, context).ConfigureAwait(false);
    }

    private ValueTask<ProduceResponse?> Finish(ProduceResponse response, List<Pending>? commits, ProduceRequest request, RequestContext context) =>
        commits is null ? new(AsWanted(request.Acks, response, context)) : Later(response, commits, request, context);

    private bool HasStuckPartition(ProduceRequest request, RequestContext context) =>
        request.TopicData.Exists(topic =>
            topic.PartitionData.Exists(data => Find(topic, context)?.Find(data.Index)?.Stalls.IsStuck == true));

    private static void ReleaseRecords(ProduceRequest request, RequestContext context)
    {
        // A large frame is not pooled, so any reference would keep it alive.
        foreach (var topic in request.TopicData)
        {
            foreach (var partition in topic.PartitionData) partition.Records = Records.Null;
        }

        context.ReleaseFrame();
    }

    /// <summary>The records are in the log; the answer comes when they are on every in-sync replica.</summary>
    private async ValueTask<ProduceResponse?> Later(ProduceResponse response, List<Pending> pending, ProduceRequest request, RequestContext context)
    {
        ReleaseRecords(request, context);
        using (var deadline = CommitDeadline.Of(request.TimeoutMs, time, context.Ending))
        {
            foreach (var (answer, committed) in pending)
            {
                answer.ErrorCode = await deadline.Within(committed).ConfigureAwait(false);
                if (answer.ErrorCode == ErrorCode.RequestTimedOut) Expirations.NoteProduce();
            }
        }

        return AsWanted(request.Acks, response, context);
    }

    private static void Count(HostedTopic? topic, ProduceResponse.PartitionProduceResponse answer, int bytes)
    {
        topic?.Traffic.Produced();
        if (answer.ErrorCode != ErrorCode.None) topic?.Traffic.ProduceFailed(answer.ErrorCode, bytes);
    }

    private HostedTopic? Find(ProduceRequest.TopicProduceData topic, RequestContext context) =>
        finder.FindTopic(topic.Name, topic.TopicId, IsById(context));

    private static bool IsById(RequestContext context) => context.ApiVersion >= 13;

    /// <summary>What is wrong with the records or with where they go; null where <paramref name="prepared"/> may be appended.</summary>
    private ProduceResponse.PartitionProduceResponse? Prepare(
        HostedTopic? hosted, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData produced, short acks, RequestContext context,
        out Partition? partition, out PreparedBatch prepared, string? transactionalId)
    {
        partition = hosted?.Find(produced.Index);
        prepared = default;
        if (context.Authorizer is not null && WhyDenied(hosted, topic, context) is not ErrorCode.None and var denial)
        {
            partition = null;
            return Refused(denial);
        }

        if (context.IsInterrupted) return Refused(ErrorCode.NotLeaderOrFollower);
        if (acks is not (NoAcks or LeaderAcks or AllAcks)) return Refused(ErrorCode.InvalidRequiredAcks);
        if (partition is null) return Refused(finder.WhyNot(topic.Name, topic.TopicId, IsById(context), produced.Index));
        var policy = hosted!.Policy;
        if (TopicNames.IsInternal(hosted.Name))
            return Refused(ErrorCode.InvalidTopicException, $"{hosted.Name} is an internal topic: clients may not write to it");
        if (policy.Import.IsImporting) return Refused(ErrorCode.PolicyViolation, policy.Import.WhyReadOnly(hosted.Name));
        prepared = PreparedBatch.From(produced.Records.Memory, policy, time.GetUtcNow().ToUnixTimeMilliseconds());
        if (!prepared.Verdict.IsValid) return Refused(prepared.Verdict, partition);
        return prepared.Pending.Header.IsTransactional && transactionalId is null ? Refused(ErrorCode.TransactionalIdAuthorizationFailed) : null;
    }

    private ErrorCode WhyDenied(HostedTopic? hosted, ProduceRequest.TopicProduceData topic, RequestContext context) =>
        (hosted?.Name ?? finder.NameOf(topic.Name, topic.TopicId, IsById(context))) is not { } name ? ErrorCode.UnknownTopicId
        : context.Authorize(Operation.Write, ResourceType.Topic, name) ? ErrorCode.None
        : ErrorCode.TopicAuthorizationFailed;

    private ProduceResponse? AsWanted(short acks, ProduceResponse response, RequestContext context)
    {
        context.HasProduced();
        if (acks != NoAcks) return context.ApiVersion >= 10 ? WithLeaders(response, context) : response;
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                if (partition.ErrorCode == ErrorCode.None) continue;
                throw new MalformedMessageException("records with acks=0 that cannot be appended; closing the connection is the only way to notify the client");
            }
        }

        return null;
    }

    /// <summary>Tells who is to be asked where this node does not lead (KIP-951).</summary>
    private ProduceResponse WithLeaders(ProduceResponse response, RequestContext context)
    {
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                if (partition.ErrorCode != ErrorCode.NotLeaderOrFollower) continue;
                if (finder.LeaderOf(topic.Name, topic.TopicId, IsById(context), partition.Index, context.ListenerName) is not { } leader) continue;
                partition.CurrentLeader.LeaderId = leader.Leader;
                partition.CurrentLeader.LeaderEpoch = leader.Epoch.Value;
                if (leader.Endpoint is not { } endpoint || response.NodeEndpoints.Exists(node => node.NodeId == leader.Leader)) continue;
                response.NodeEndpoints.Add(new() { NodeId = leader.Leader, Host = endpoint.Host, Port = endpoint.Port, Rack = leader.Rack });
            }
        }

        return response;
    }

    private static ProduceResponse.PartitionProduceResponse Answer(Partition partition, ErrorCode error, in PendingBatch appended)
    {
        if (error != ErrorCode.None) return Refused(error);
        if (appended.Error != ErrorCode.None)
        {
            var refused = Refused(appended.Error);
            // a producer whose sequence does not fit learns by it whether its records were deleted
            if (appended.Error != ErrorCode.KafkaStorageError) refused.LogStartOffset = partition.Log?.LogStartOffset.Value ?? -1;
            return refused;
        }

        return new()
        {
            BaseOffset = appended.BaseOffset.Value,
            LogAppendTimeMs = appended.LogAppendTime,
            LogStartOffset = partition.Log?.LogStartOffset.Value ?? -1,
        };
    }

    private static ProduceResponse.PartitionProduceResponse Refused(ErrorCode error, string? message = null) =>
        new() { ErrorCode = error, BaseOffset = -1, ErrorMessage = message };

    private static ProduceResponse.PartitionProduceResponse Refused(in BatchVerdict verdict, Partition partition)
    {
        partition.Topic.Traffic.Refused(verdict);
        var refused = Refused(verdict.Error, verdict.Message);
        if (verdict.RecordErrors.Count == 0) return refused;
        refused.LogStartOffset = partition.Log?.LogStartOffset.Value ?? -1;
        foreach (var record in verdict.RecordErrors) refused.RecordErrors.Add(new() { BatchIndex = record.BatchIndex, BatchIndexErrorMessage = record.Message });
        return refused;
    }

    /// <summary>A validated batch, and the place of its answer in the response.</summary>
    private readonly record struct Batch(
        Partition Partition, PreparedBatch Prepared, ProduceResponse.TopicProduceResponse Answers, int At, RequestContext Client);

    /// <summary>What a request still waits for: batches in their partitions' queues, and appended ones that are not committed.</summary>
    private struct Waits
    {
        public List<(Batch Batch, QueuedAppend Append)>? Queued;
        public List<Pending>? Commits;
    }

    private readonly record struct Pending(ProduceResponse.PartitionProduceResponse Answer, Task<ErrorCode> Committed);
}
