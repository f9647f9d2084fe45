using System.Globalization;
using System.Text;
using Ottla.Log.Directories;

namespace Ottla.Log.Scrubbing;

/// <summary>
/// The progress of a log directory's periodic scrub, stored as one line in the file `ottla-scrub`, so that a restart
/// can resume it. A scrub pass reads and verifies all segments of the directory in the background.
/// </summary>
/// <param name="StartedMs">When the latest pass began, in ms since 1970.</param>
/// <param name="CompletedMs">When a pass was last completed; 0 if none was.</param>
/// <param name="Partition">
/// The folder name of the log in progress, or empty between passes. A pass visits the logs in the order of these names.
/// </param>
internal sealed record ScrubPosition(long StartedMs, long CompletedMs, long Offset = 0, string Partition = "")
{
    private const string FileName = "ottla-scrub";
    private const int BytesMax = 1024;

    /// <summary>Null if there is no valid file.</summary>
    public static ScrubPosition? Read(LogDirectory directory)
    {
        var files = directory.Context.Files;
        if (files.Status(directory.PathOf(FileName)) is not { Length: <= BytesMax })
            return null;
        var line = Encoding.UTF8.GetString(files.ReadAll(directory.PathOf(FileName), BytesMax)).TrimEnd('\n');
        if (line.Split(' ') is not [var startedText, var completedText, var offsetText, var partition])
            return null;
        if (!TryParseNonNegative(startedText, out var started))
            return null;
        if (!TryParseNonNegative(completedText, out var completed))
            return null;
        if (!TryParseNonNegative(offsetText, out var offset))
            return null;
        return new(started, completed, offset, partition);
    }

    /// <summary>It is not flushed, because losing it only repeats some work.</summary>
    public void Write(LogDirectory directory)
    {
        var line = string.Create(CultureInfo.InvariantCulture, $"{StartedMs} {CompletedMs} {Offset} {Partition}\n");
        directory.Context.Files.Replace(directory.PathOf(FileName), Encoding.UTF8.GetBytes(line), flush: false);
    }

    private static bool TryParseNonNegative(string text, out long number) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out number) && number >= 0;
}
