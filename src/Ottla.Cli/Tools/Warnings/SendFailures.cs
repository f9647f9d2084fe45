using Ottla.Client;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Warnings;

/// <summary>Counts the records that a tool could not send, so that a repeated error is printed only once.</summary>
/// <remarks>
/// Errors that differ only in their numbers, such as a size or a partition, are of one kind. The counts are printed at
/// the end, and once a minute while records keep failing. Thread-safe.
/// </remarks>
internal sealed class SendFailures(CliContext context)
{
    /// <summary>Beyond this many kinds, errors are distinguished only by their code.</summary>
    private const int KindsMax = 100;

    private static readonly TimeSpan _countInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly HashSet<(ErrorCode Code, string Words)> _printedKinds = [];
    private readonly Dictionary<ErrorCode, long> _counts = [];
    private long _countsPrintedAt = context.Time.GetTimestamp();
    private BrokerException? _lastError;

    public long Count
    {
        get
        {
            lock (_lock)
                return _counts.Values.Sum();
        }
    }

    /// <summary>Counts a failed record, and prints the formatted error if it is the first of its kind.</summary>
    /// <param name="printsRepeats">Whether to print the error even if it was printed before.</param>
    public void Report(BrokerException error, Func<BrokerException, string> format, bool printsRepeats = false)
    {
        lock (_lock)
        {
            _counts[error.Code] = _counts.GetValueOrDefault(error.Code) + 1;
            // The records of one batch share their exception.
            var isNewKind = error != _lastError && _printedKinds.Add(KindOf(error));
            _lastError = error;
            if (isNewKind || printsRepeats)
            {
                context.Error.WriteLine(format(error));
                ErrorHints.Print(error, context);
            }
            else if (context.Time.GetElapsedTime(_countsPrintedAt) >= _countInterval)
                PrintCounts();
        }
    }

    /// <summary>Prints how many records have failed with each error code that occurred more than once.</summary>
    public void PrintCounts()
    {
        lock (_lock)
        {
            _countsPrintedAt = context.Time.GetTimestamp();
            foreach (var (code, count) in _counts.Where(entry => entry.Value > 1))
                context.Error.WriteLine($"ottla: {count} records have failed with {code.ProtocolName()}.");
        }
    }

    private (ErrorCode Code, string Words) KindOf(BrokerException error) =>
        (error.Code, _printedKinds.Count < KindsMax ? string.Concat(error.Message.Where(char.IsLetter)) : "");
}
