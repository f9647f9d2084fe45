using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Client.Consuming;

namespace Ottla.Cli.Tools.Consuming;

/// <summary>What happened to a record that a console consumer received.</summary>
internal enum PrintOutcome
{
    /// <summary>It was not written, or only in part. It must not be committed or acknowledged.</summary>
    NotWritten,

    /// <summary>The operating system accepted all of its bytes.</summary>
    Written,

    /// <summary>It could not be formatted, and the user asked to skip such records.</summary>
    Skipped,
}

/// <summary>
/// Prints a console consumer's records to standard output and tracks which were completely written, so that the
/// consumer commits or acknowledges only those. Output can start with a ramp: the first writes hold 1, 2, 4, ...
/// records with a pause after each, so that a reader such as `head` can close the pipe before many unread records count
/// as written.
/// </summary>
/// <param name="maxRecords">How many records to print; negative for no limit.</param>
/// <param name="skipsErrors">A record that cannot be formatted is reported and skipped.</param>
internal sealed class RecordPrinter(IRecordFormatter formatter, int maxRecords, bool skipsErrors, CliContext context)
{
    /// <summary>Records are collected up to this size, so that small ones do not cost a system call each.</summary>
    private const int FlushThresholdBytes = 64 << 10;

    /// <summary>
    /// The ramp (see <see cref="CommitsRecords"/>) ends when a write holds as many records as a poll returns by
    /// default.
    /// </summary>
    private const int RampRecordsMax = 512;

    /// <summary>
    /// The pause after each write of the ramp. It is long enough for the process at the other end of a pipe to read and
    /// exit. All pauses of a run add up to less than 0.1 s.
    /// </summary>
    private static readonly TimeSpan _rampPause = TimeSpan.FromMilliseconds(10);

    private int _recordsPerRampStep = 1;

    /// <summary>
    /// Whether written records are committed or acknowledged. If so, output ramps up: the first writes hold 1, 2, 4,
    /// ... records, with a pause after each.
    /// </summary>
    /// <remarks>
    /// A pipe accepts a whole poll at once. Without the ramp, `| head -n 1` would commit hundreds of records that were
    /// never read.
    /// </remarks>
    public bool CommitsRecords { get; init; }

    /// <summary>Null prints keys and values as they are stored.</summary>
    public SchemaDecoding? Decoding { get; init; }

    /// <summary>The number of records that were written or skipped.</summary>
    public int Count { get; private set; }

    /// <summary>Whether the record limit was reached or a write to standard output has failed.</summary>
    public bool IsDone => HasReachedMax(Count) || context.CountedOutput is { HasFailed: true };

    /// <summary>Prints the records of one poll, up to the limit, a cancellation or a failure.</summary>
    /// <param name="outcomes">One per record, initially NotWritten. It is also valid after an exception.</param>
    /// <exception cref="ToolException">A record cannot be formatted, and such records are not skipped.</exception>
    public async ValueTask Print(IReadOnlyList<ConsumedRecord> records, PrintOutcome[] outcomes)
    {
        using var buffer = new MemoryStream();
        var pending = new List<BufferedRecord>();
        for (var i = 0; i < records.Count; i++)
        {
            if (IsDone || HasReachedMax(Count + pending.Count) || context.Cancelled.IsCancellationRequested)
                break;

            var record = Decoding is null ? records[i] : await Decoding.Decode(records[i]);
            var formatError = AppendFormatted(record, buffer);
            if (formatError is not null)
            {
                if (!skipsErrors)
                {
                    FlushBuffer(buffer, pending, outcomes);
                    throw new ToolException($"Error processing message, terminating consumer process: {formatError}");
                }

                context.Error.WriteLine($"Error processing message, skipping this message: {formatError}");
            }

            var outcome = formatError is null ? PrintOutcome.Written : PrintOutcome.Skipped;
            pending.Add(new BufferedRecord(i, buffer.Length, outcome));
            if (IsRampStepComplete(pending.Count))
            {
                FlushBuffer(buffer, pending, outcomes);
                _recordsPerRampStep *= 2;
                await Task.Delay(_rampPause, context.Time, context.Cancelled);
            }
            else if (buffer.Length >= FlushThresholdBytes)
            {
                FlushBuffer(buffer, pending, outcomes);
            }
        }

        FlushBuffer(buffer, pending, outcomes);
    }

    private bool IsRampStepComplete(int bufferedRecords)
    {
        var isRampingUp = CommitsRecords && _recordsPerRampStep < RampRecordsMax;
        return isRampingUp && bufferedRecords == _recordsPerRampStep;
    }

    private bool HasReachedMax(int count) => maxRecords >= 0 && count >= maxRecords;

    /// <returns>Why the record cannot be formatted; null if it was added to the buffer.</returns>
    private string? AppendFormatted(ConsumedRecord record, MemoryStream buffer)
    {
        var start = buffer.Length;
        try
        {
            formatter.Write(record, buffer);
            return null;
        }
        catch (FormatException invalid)
        {
            buffer.SetLength(start);
            return $"{record.Topic}-{record.Partition} at offset {record.Offset}: {invalid.Message}";
        }
    }

    /// <summary>Writes the buffer, and sets the outcome of each pending record whose bytes were all accepted.</summary>
    private void FlushBuffer(MemoryStream buffer, List<BufferedRecord> pending, PrintOutcome[] outcomes)
    {
        // Flush earlier output first, so that its bytes are not counted as part of these records.
        context.Flush();
        var before = context.CountedOutput?.BytesWritten ?? 0;
        buffer.WriteTo(context.Output);
        context.Flush();

        // A closed pipe accepts only a part. Output that is not counted is assumed to accept everything.
        var written = context.CountedOutput is { } counted ? counted.BytesWritten - before : buffer.Length;
        foreach (var (index, _, outcome) in pending.TakeWhile(record => record.EndInBuffer <= written))
        {
            outcomes[index] = outcome;
            Count++;
        }

        pending.Clear();
        buffer.SetLength(0);
    }

    private readonly record struct BufferedRecord(int IndexInPoll, long EndInBuffer, PrintOutcome OutcomeOnceWritten);
}
