using System.Runtime.CompilerServices;
using Ottla.Broker.Incidents;
using Ottla.Log.Handles;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Awaiting;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>
/// The encoded responses of one connection that are not sent yet. Several small ones leave with one system call.
/// </summary>
/// <remarks>
/// Its <see cref="ResponseSender"/> uses it on one thread at a time.
/// Responses are encoded into one pooled buffer, which an idle connection keeps only if it is small.
/// Large record sets are not copied into it.
/// The writer notes a splice instead: a position in the buffer at which a range of a segment file must be sent.
/// If such a file cannot be read, the error is reported to its partition and the connection is closed, because a part
/// of the response may already have been sent.
/// </remarks>
internal sealed class ResponseBuffer(IByteStream stream, RequestMemory memory, Action<ErrorCode>? onError = null)
    : IDisposable
{
    /// <summary>
    /// At this size, the buffer is flushed before the next request is read. A larger send would be no cheaper per byte.
    /// </summary>
    private const int FlushThresholdBytes = 64 << 10;

    /// <summary>The first byte of the length of every response below 16 MiB.</summary>
    private static readonly byte[] _probeByte = [0];

    private readonly CopyAllowance _copyAllowance = new(memory.CopiedRecords);

    /// <summary>The first noteworthy error in the response that is being encoded.</summary>
    private ErrorCode _firstError;

    /// <summary>Whether a probe has sent the next response's first byte, which Flush must then skip.</summary>
    private bool _hasSentFirstByte;

    /// <summary>The bytes that the previous flush had in the buffer. The next one probably needs as many.</summary>
    private int _previousLength;

    /// <summary>Whether the responses go to another node, and so must not be refused for lack of memory.</summary>
    public Func<bool> ServesNode { get; init; } = static () => false;

    public bool ShouldFlush => Writer.TotalLength >= FlushThresholdBytes;

    public bool IsEmpty => Writer.Length == 0;

    /// <summary>How many responses to requests were added, and their bytes on the wire.</summary>
    public (long Count, long Bytes) Total { get; private set; }

    private MessageWriter Writer =>
        field ??= new MessageWriter
        {
            OnError = OnErrorEncoded,
            CopiesRecordsUpTo = memory.Ledger.Budget.CopiedRecordBytes,
            MayGrowTo = _copyAllowance.TryGrowTo,
        };

    /// <returns>The response's first error that is not part of normal operation, or None.</returns>
    public ErrorCode Add(in RequestHeader request, IMessage response)
    {
        _firstError = ErrorCode.None;
        var expectedBytes = Math.Min(_previousLength, FlushThresholdBytes);
        if (IsEmpty && request.ApiKey == ApiKey.Fetch && _copyAllowance.TryGrowTo(expectedBytes))
            Writer.EnsureCapacity(expectedBytes);
        var hasFlexibleHeader = HeaderVersions.OfResponse(request.ApiKey, request.ApiVersion) > 0;
        var bytes = Add(request.CorrelationId, hasFlexibleHeader, request.ApiVersion, response);
        Total = (Total.Count + 1, Total.Bytes + bytes);
        return _firstError;
    }

    /// <summary>
    /// Appends a response. If it throws, its files are released, and the earlier responses are unchanged.
    /// </summary>
    /// <returns>The response's size on the wire.</returns>
    public int Add(int correlationId, bool flexibleHeader, short version, IMessage response)
    {
        // The mark is a position in the buffer, whereas TotalLength also counts the bytes of the splices.
        var mark = Writer.Mark;
        var before = Writer.TotalLength;
        try
        {
            // A placeholder for the length, which is filled in below.
            Writer.WriteInt32(0);
            ResponseHeader.Write(Writer, correlationId, flexibleHeader);
            response.Write(Writer, version);
            Writer.PatchInt32(mark.Length, checked(Writer.TotalLength - before - sizeof(int)));
            return Writer.TotalLength - before;
        }
        catch
        {
            Writer.Rewind(mark);
            foreach (var records in RecordsOf(response))
                records.Source?.Dispose();
            throw;
        }
    }

    /// <summary>Writes a frame without a response header, as SASL messages are sent after SaslHandshake v0.</summary>
    public void AddWithoutHeader(ReadOnlyMemory<byte> bytes) => Writer.WriteBytes(bytes, flexible: false);

    /// <summary>
    /// Finds out whether a peer that has shut down its sending direction still reads responses. The caller must add a
    /// response later.
    /// </summary>
    /// <remarks>
    /// TCP reports a half-closed socket and a fully closed socket in the same way. Only a fully closed socket resets
    /// the connection when it receives data, which cancels <see cref="IByteStream.PeerGone"/>. So this method sends the
    /// first byte of the next response in advance. That byte is known: it is the top byte of the length, which is 0
    /// below 16 MiB.
    /// </remarks>
    public ValueTask ProbeHalfClosedPeer()
    {
        Invariant.That(IsEmpty && !_hasSentFirstByte);
        if (stream.PeerGone.IsCancellationRequested)
            return default;
        _hasSentFirstByte = true;
        return stream.Send(_probeByte);
    }

    public async ValueTask Flush()
    {
        if (IsEmpty)
            return;
        IDisposable? unread = null;
        try
        {
            // Only a response that has to wait for the client holds its memory for long.
            var sending = Send();
            var uncountedBytes = Writer.Capacity - _copyAllowance.AllowedBytes;
            if (!sending.IsCompleted && uncountedBytes > 0 && !ServesNode())
                unread = memory.UnreadResponses.AddOrClose(stream, uncountedBytes);
            await sending.ConfigureAwait(false);
        }
        finally
        {
            unread?.Dispose();
            Clear();
        }
    }

    public void Dispose()
    {
        Clear();
        Writer.Dispose();
    }

    private static IEnumerable<Records> RecordsOf(IMessage response) =>
        response switch
        {
            FetchResponse fetch => fetch.Responses.SelectMany(
                topic => topic.Partitions,
                (_, partition) => partition.Records
            ),
            ShareFetchResponse fetch => fetch.Responses.SelectMany(
                topic => topic.Partitions,
                (_, partition) => partition.Records
            ),
            _ => [],
        };

    /// <summary>Called by the writer for each error code that it encodes.</summary>
    private void OnErrorEncoded(ErrorCode error)
    {
        onError?.Invoke(error);
        if (_firstError == ErrorCode.None && ResponseErrorFinder.IsNoteworthy(error))
            _firstError = error;
    }

    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder))]
    private async ValueTask Send()
    {
        var sent = 0;
        if (_hasSentFirstByte)
        {
            _hasSentFirstByte = false;
            // The probe has already sent a 0 as the first byte, which is wrong for a response of 16 MiB or more.
            if (!Writer.WrittenSpan.StartsWith(_probeByte))
                throw new IOException("The response is too large for a half-closed socket");
            sent = _probeByte.Length;
        }

        // Alternate between the buffer and the files. `more` lets the system combine these parts into full packets.
        for (var i = 0; i < Writer.Splices.Count; i++)
        {
            var splice = Writer.Splices[i];
            await stream.Send(Writer.WrittenMemory[sent..splice.Position], more: true).ConfigureAwait(false);
            sent = splice.Position;
            await SendFileRange((FileRange)splice.Source, more: sent < Writer.Length).ConfigureAwait(false);
        }

        if (sent < Writer.Length)
            await stream.Send(Writer.WrittenMemory[sent..]).ConfigureAwait(false);
    }

    private async ValueTask SendFileRange(FileRange range, bool more)
    {
        try
        {
            // Only the synchronous part counts as a disk read, because the rest also waits for the client.
            ValueTask sending;
            using (range.Reads?.Begin() ?? default)
                sending = stream.SendFile(range.File, range.Position, range.Length, more);
            await sending.ConfigureAwait(false);
        }
        catch (IOException fault) when (fault is not (ConnectionLostException or EndOfStreamException))
        {
            // Reading the file has failed, so report the disk error to the partition that owns the range.
            range.Failed(fault);
            throw;
        }
    }

    private void Clear()
    {
        foreach (var splice in Writer.Splices)
            splice.Source.Dispose();
        _previousLength = Writer.Length;
        var droppedBytes = Writer.Reset(CopyAllowance.OwnBytes);
        memory.Buffers.RecordDroppedBuffer(droppedBytes);
        _copyAllowance.Release();
    }
}
