using System.ComponentModel;
using System.Globalization;
using Confluent.Kafka;
using Ottla.TestSupport.Processes;

namespace Ottla.Bench.Comparing;

/// <summary>
/// `compare`: measures Apache Kafka and Ottla alternately, and writes the table and the chart of the performance page.
/// It only prints the results of the workloads with keys and zones, and of the long run.
/// </summary>
internal static class Comparison
{
    private const string Usage =
        "usage, on Linux and in the repository's root: compare KAFKA_HOME OTTLA [ROUNDS [MINUTES [PRODUCTION_ROUNDS]]]";

    private const long RoundBytes = 15L << 30;

    /// <summary>Returns the exit status.</summary>
    public static async Task<int> Run(string[] arguments)
    {
        var (rounds, minutes) = (Number(arguments, 2, otherwise: 3), Number(arguments, 3, otherwise: 30));
        var productionRounds = Number(arguments, 4, otherwise: rounds);
        if (
            (ProblemOfArguments(arguments, [rounds, minutes, productionRounds]) ?? ProblemOfDisk(minutes)) is
            { } problem
        )
        {
            await Console.Error.WriteLineAsync($"{problem}\n{Usage}");
            return 2;
        }

        NodeProcess.KafkaHome = arguments[0];
        var ottla = Path.GetFullPath(arguments[1]);
        try
        {
            if (rounds > 0)
                await Compare(ottla, rounds);
            if (productionRounds > 0)
                await CompareProduction(ottla, productionRounds);
            if (minutes > 0)
                Print([await DiskReads.Compare(ottla), "", .. await LongRun.Run(ottla, minutes)]);
            return 0;
        }
        catch (Exception fault)
            when (fault
                    is IOException
                        or Win32Exception
                        or KafkaException
                        or TimeoutException
                        or InvalidOperationException
            )
        {
            await Console.Error.WriteLineAsync($"The benchmark failed: {fault.Message}");
            return 1;
        }
    }

    private static int Number(string[] arguments, int index, int otherwise) =>
        index >= arguments.Length ? otherwise
        : int.TryParse(arguments[index], CultureInfo.InvariantCulture, out var number) ? number
        : -1;

    private static string? ProblemOfArguments(string[] arguments, int[] counts)
    {
        if (arguments.Length is < 2 or > 5)
            return "It takes two to five arguments.";
        if (counts.Min() < 0)
            return "The rounds and the minutes must be whole numbers.";
        if (counts.Max() == 0)
            return "The rounds or the minutes must be above zero.";
        string[] needed =
        [
            "/proc/stat",
            PerformancePage.PagePath,
            $"{arguments[0]}/bin/kafka-server-start.sh",
            arguments[1],
        ];
        return Array.Find(needed, path => !File.Exists(path)) is { } missing ? $"There is no file {missing}." : null;
    }

    private static string? ProblemOfDisk(int minutes)
    {
        var path = Path.GetTempPath();
        if (!Directory.Exists(path))
            return $"There is no directory {path}. Set TMPDIR to a directory on a disk.";
        var volume = new DriveInfo(path);
        if (volume.DriveType == DriveType.Ram)
            return $"{path} is in memory. Set TMPDIR to a directory on a disk.";
        var needed = Math.Max(RoundBytes, minutes > 0 ? LongRun.WrittenBytes : 0);
        return volume.AvailableFreeSpace < needed
            ? $"{path} needs over {needed >> 30} GiB of free space. Free it, or set TMPDIR."
            : null;
    }

    private static Broker[] OrderOf(int round) =>
        round % 2 == 0 ? [Broker.Kafka, Broker.Ottla] : [Broker.Ottla, Broker.Kafka];

    private static string Caption(int rounds) =>
        (rounds == 1 ? "This is one round" : $"These are the medians of {rounds} rounds")
        + $" on {PerformancePage.Machine}. The ratio is Ottla divided by Kafka, and its range covers the rounds.";

    private static void Print(string[] lines) => Console.WriteLine(string.Join('\n', lines));

    private static async Task CompareProduction(string ottla, int rounds)
    {
        var results = new Results();
        foreach (var broker in Enumerable.Range(0, rounds).SelectMany(OrderOf))
            await new ProductionRound(broker, ottla, results).Run();
        Print([Caption(rounds), "", .. results.Table()]);
    }

    private static async Task Compare(string ottla, int rounds)
    {
        var results = new Results();
        foreach (var broker in Enumerable.Range(0, rounds).SelectMany(OrderOf))
            await new Round(broker, ottla, results).Run();

        string[] lines = [Caption(rounds), "", .. results.Table()];
        Print(lines);
        PerformancePage.ReplaceComparison(lines);
        await File.WriteAllLinesAsync(PerformancePage.ChartPath, results.Chart());
    }
}
