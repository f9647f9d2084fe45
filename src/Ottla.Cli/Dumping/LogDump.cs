using Ottla.Cli.Options;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;

namespace Ottla.Cli.Dumping;

/// <summary>
/// Prints a log segment or a metadata snapshot, with one line per batch and optionally one per record.
/// </summary>
/// <remarks>
/// Streams the file batch by batch. A batch with a wrong checksum is printed as invalid, and malformed data ends the
/// dump.
/// </remarks>
internal sealed class LogDump(CliContext context, DumpSettings settings)
{
    private readonly TextWriter _out = context.Out;
    private readonly List<(long Last, long Next)> _gaps = [];

    /// <summary>The offset of the previous record. Where the next one does not follow it, a gap is reported.</summary>
    private long _lastOffset = -1;

    /// <exception cref="ToolException">The file is not there.</exception>
    public void Print(string path)
    {
        _out.WriteLine(Heading(Path.GetFileName(path)));
        using var file = IndexFilePrinter.Open(context, path);
        var length = (int)Math.Min(file.Length, settings.MaxBytes);
        using var batches = new BatchScanner(file, 0, length);
        // On a terminal, the dump itself shows the progress.
        using var progress = context.IsTerminal
            ? null
            : new Progress($"dumping {Path.GetFileName(path)}", "bytes", length, context);
        while (batches.Next())
        {
            progress?.Report(batches.Position);
            PrintBatch(batches.Header, batches.Bytes, batches.Position);

            if (settings.PrintsRecords)
                PrintRecords(batches.Header, batches.Bytes);
        }

        var trailingBytes = file.Length - batches.NextPosition;
        // With a byte limit, the rest of the file may be valid but was not read.
        if (trailingBytes > 0 && settings.MaxBytes == int.MaxValue)
            _out.WriteLine($"Found {trailingBytes} invalid bytes at the end of {Path.GetFileName(path)}");
        if (_gaps.Count == 0)
            return;
        context.Error.WriteLine($"Non-consecutive offsets in {path}");
        foreach (var (last, next) in _gaps)
            context.Error.WriteLine($"  {last} is followed by {next}");
    }

    /// <summary>
    /// Describes a file by its name. A segment is named `OFFSET.log`, and a snapshot `ENDOFFSET-EPOCH.checkpoint`.
    /// </summary>
    private static string Heading(string name)
    {
        var stem = name.Split('.')[0];
        var dash = stem.IndexOf('-', StringComparison.Ordinal);
        if (
            dash > 0
            && long.TryParse(stem.AsSpan(0, dash), out var end)
            && int.TryParse(stem.AsSpan(dash + 1), out var epoch)
        )
            return $"Snapshot end offset: {end}, epoch: {epoch}";
        if (!long.TryParse(stem, out var start))
            throw new ToolException($"{name} is not a valid segment name: expected 20 digits and .log");
        return $"Log starting offset: {start}";
    }

    private void PrintBatch(in BatchHeader batch, ReadOnlySpan<byte> bytes, int position)
    {
        if (batch.Magic == BatchHeader.MagicLatest)
        {
            _out.Write(
                $"baseOffset: {batch.BaseOffset} lastOffset: {batch.LastOffset} count: {batch.RecordCount} baseSequence: "
                    + $"{batch.BaseSequence} lastSequence: {batch.LastSequence} "
            );
            _out.Write(
                $"producerId: {batch.ProducerId} producerEpoch: {batch.ProducerEpoch} partitionLeaderEpoch: {batch.PartitionLeaderEpoch} "
            );
            _out.Write(
                $"isTransactional: {FormatBoolean(batch.IsTransactional)} isControl: {FormatBoolean(batch.IsControl)} "
            );
            _out.Write(
                $"deleteHorizonMs: {(batch.HasDeleteHorizon ? $"OptionalLong[{batch.BaseTimestamp}]" : "OptionalLong.empty")}"
            );
        }
        else
        {
            _out.Write($"offset: {batch.LastOffset}");
        }

        _out.Write(
            $" position: {position} {TimestampName(batch.TimestampType)}: {batch.MaxTimestamp} size: {batch.SizeInBytes} magic: "
                + $"{batch.Magic} "
        );
        _out.WriteLine(
            $"compresscodec: {CodecName(batch.Compression)} crc: {batch.Crc} isvalid: {FormatBoolean(batch.HasValidCrc(bytes))}"
        );
    }

    private void PrintRecords(in BatchHeader batch, ReadOnlySpan<byte> bytes)
    {
        try
        {
            using var records = BatchRecords.Open(bytes);
            var checksums = batch.Magic == BatchHeader.MagicLatest ? null : LegacyChecksums(batch, bytes);
            foreach (var record in records)
            {
                if (record.Offset.Value != _lastOffset + 1)
                    _gaps.Add((_lastOffset, record.Offset.Value));
                _lastOffset = record.Offset.Value;
                PrintRecord(batch, record, checksums?.Dequeue());
            }
        }
        catch (MalformedMessageException malformed)
        {
            throw new ToolException(malformed.Message);
        }
    }

    /// <summary>In formats 0 and 1, each record has a checksum. Those of compressed records were verified.</summary>
    private static Queue<string> LegacyChecksums(in BatchHeader batch, ReadOnlySpan<byte> bytes)
    {
        var validity = FormatBoolean(batch.IsCompressed || batch.HasValidCrc(bytes));
        return new(LegacyDecoder.ChecksumsOf(batch, bytes).Select(crc => $"isValid: {validity} crc: {crc}"));
    }

    private void PrintRecord(in BatchHeader batch, in Record record, string? legacyChecksum)
    {
        if (batch.IsControl && settings.SkipMetadata)
            return;
        _out.Write('|');
        if (!settings.SkipMetadata)
            PrintRecordMetadata(batch, record, legacyChecksum);

        if (batch.IsControl)
            PrintControl(record);
        else if (settings.PrintsKeysAndValues)
            PrintData(record);
        _out.WriteLine();
    }

    private void PrintRecordMetadata(in BatchHeader batch, in Record record, string? legacyChecksum)
    {
        _out.Write($" offset: {record.Offset} {TimestampName(batch.TimestampType)}: {record.Timestamp} ");
        _out.Write($"keySize: {SizeOrMinusOne(record.Key)} valueSize: {SizeOrMinusOne(record.Value)} ");
        if (legacyChecksum is not null)
        {
            _out.Write(legacyChecksum);
            return;
        }

        var sequence =
            batch.BaseSequence == BatchHeader.None
                ? BatchHeader.None
                : BatchHeader.AddToSequence(batch.BaseSequence, (int)(record.Offset - batch.BaseOffset));
        _out.Write($"sequence: {sequence} headerKeys: [");
        var first = true;
        foreach (var header in record.Headers)
        {
            if (!first)
                _out.Write(',');
            first = false;
            _out.Write(header.Key);
        }

        _out.Write(']');
    }

    private void PrintData(in Record record)
    {
        var decoded = settings.Decoder.Decode(record.Offset.Value, Copy(record.Key), Copy(record.Value));
        if (decoded.Key is { } key)
            _out.Write($" key: {key}");
        if (decoded.Value is { } value)
            _out.Write($" payload: {value}");
    }

    private void PrintControl(in Record record)
    {
        var type = ControlRecord.TypeOf(record.Key);
        switch (type)
        {
            case ControlRecordType.Abort or ControlRecordType.Commit:
                _out.Write(
                    $" endTxnMarker: {(type == ControlRecordType.Abort ? "ABORT" : "COMMIT")} coordinatorEpoch: "
                        + $"{ControlRecord.CoordinatorEpochOf(record.Value)}"
                );
                break;
            case ControlRecordType.LeaderChange:
                _out.Write($" LeaderChange: {FormatAsJson<LeaderChangeMessage>(record.Value)}");
                break;
            case ControlRecordType.SnapshotHeader:
                _out.Write($" SnapshotHeader {FormatAsJson<SnapshotHeaderRecord>(record.Value)}");
                break;
            case ControlRecordType.SnapshotFooter:
                _out.Write($" SnapshotFooter {FormatAsJson<SnapshotFooterRecord>(record.Value)}");
                break;
            case ControlRecordType.KRaftVersion:
                _out.Write($" KRaftVersion {FormatAsJson<KRaftVersionRecord>(record.Value)}");
                break;
            case ControlRecordType.KRaftVoters:
                _out.Write($" KRaftVoters {FormatAsJson<VotersRecord>(record.Value)}");
                break;
            default:
                _out.Write(" controlType: UNKNOWN");
                break;
        }
    }

    /// <summary>
    /// Formats a control record's value. Its first two bytes are the version and also the message's first field, so
    /// they are read twice.
    /// </summary>
    private static string FormatAsJson<T>(NullableBytes value)
        where T : IMessage<T>, IJsonMessage
    {
        var bytes = value.ToArray() ?? [];
        var peek = new MessageReader(bytes);
        var version = Math.Min(peek.ReadInt16(), T.Versions.Max);
        var reader = new MessageReader(bytes);
        var json = new JsonText();
        T.Read(ref reader, version).WriteJson(json, version);
        return json.ToString();
    }

    /// <summary>The cast keeps null from being converted to empty memory.</summary>
    private static ReadOnlyMemory<byte>? Copy(NullableBytes bytes) =>
        bytes.IsNull ? (ReadOnlyMemory<byte>?)null : bytes.Span.ToArray();

    private static int SizeOrMinusOne(NullableBytes bytes) => bytes.IsNull ? -1 : bytes.Length;

    private static string FormatBoolean(bool value) => value ? "true" : "false";

    private static string TimestampName(TimestampType type) =>
        type == TimestampType.None ? "NoTimestampType" : type.ToString();

    private static string CodecName(CompressionType codec) => codec.ToString().ToLowerInvariant();
}
