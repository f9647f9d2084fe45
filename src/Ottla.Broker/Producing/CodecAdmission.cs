using System.Runtime.CompilerServices;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Runtime.Awaiting;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Producing;

/// <summary>
/// Runs the steps of a Produce request that need a codec within the <see cref="CodecSlots"/>. Thread-safe.
/// </summary>
internal sealed class CodecAdmission(CodecSlots slots, PartitionFinder finder, TimeProvider time)
{
    /// <summary>Returns 0 if the request has no batch to recompress.</summary>
    public long EstimateRecompressedBytes(ProduceCall call)
    {
        long bytes = 0;
        foreach (var topic in call.Request.TopicData)
        {
            var hosted = finder.FindTopic(topic.Name, topic.TopicId, BatchAdmission.UsesTopicIds(call.Context));
            if (hosted?.Policy is not { TargetCompression: not null } policy)
                continue;
            foreach (var data in topic.PartitionData)
                bytes += CostOf(data, policy).RecompressedBytes;
        }

        return Math.Min(bytes, slots.EstimateBytesMax);
    }

    public ValueTask<ByteSemaphore.Lease> ReserveRecompressedBytes(long bytes, ProduceCall call) =>
        slots.RecompressedBytes.TryTake(bytes) is { } lease
            ? new(lease)
            : slots.TakeRecompressedBytes(bytes, CancellationOf(call.Request, call.Context));

    /// <inheritdoc cref="BatchAdmission.Admit"/>
    public ValueTask<AdmittedBatch?> Admit(
        in BatchAdmission admission,
        ProduceRequest.PartitionProduceData data,
        ProduceCall call
    )
    {
        var workingBytes = admission.Policy is { } policy ? CostOf(data, policy).WorkingBytes : 0;
        return workingBytes == 0 ? new(admission.Admit(data, time)) : AdmitInSlot(admission, data, call, workingBytes);
    }

    /// <summary>The caller must release the slot, and must not wait for anything until then.</summary>
    public ValueTask<ByteSemaphore.Lease> TakeSlot(long workingBytes, ProduceRequest request, RequestContext context) =>
        slots.TryTake(workingBytes) is { } slot
            ? new(slot)
            : slots.Take(workingBytes, CancellationOf(request, context));

    /// <summary>
    /// A client that has gone will send its batches again, unless it expects no response. Reading the token starts a
    /// watch on the socket, so only a request that has to wait does that. A stopping node lets the request finish.
    /// </summary>
    private static CancellationToken CancellationOf(ProduceRequest request, RequestContext context) =>
        request.Acks == BatchAdmission.NoAcks ? default : context.Stream?.PeerGone ?? default;

    private CodecCost CostOf(ProduceRequest.PartitionProduceData data, TopicPolicy policy) =>
        CodecCost.Of(data.Records.Memory.Span, policy.Rules, policy.CompressionLevel, time);

    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder<>))]
    private async ValueTask<AdmittedBatch?> AdmitInSlot(
        BatchAdmission admission,
        ProduceRequest.PartitionProduceData data,
        ProduceCall call,
        long workingBytes
    )
    {
        var slot = await TakeSlot(workingBytes, call.Request, call.Context).ConfigureAwait(false);
        try
        {
            return admission.Admit(data, time);
        }
        finally
        {
            slot.Release();
        }
    }
}
