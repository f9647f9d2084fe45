using System.Globalization;
using Ottla.TestSupport.Processes;

namespace Ottla.Bench.Sizes;

/// <summary>`large-node` and `many-brokers`. Each starts its own nodes, of Ottla or of Apache Kafka.</summary>
internal static class SizeWorkloads
{
    private const string Usage =
        "usage, on Linux: large-node OTTLA|KAFKA_HOME [SIZE [SECONDS]], "
        + "or many-brokers OTTLA|KAFKA_HOME [BROKERS [SECONDS]]";

    /// <summary>Returns the exit status.</summary>
    public static async Task<int> Run(string[] arguments)
    {
        var isLargeNode = arguments[0] == "large-node";
        var size = Number(arguments, 2, otherwise: isLargeNode ? 1 : 30);
        var seconds = Number(arguments, 3, otherwise: 90);
        if (ProblemOf(arguments, size, seconds, isLargeNode) is { } problem)
        {
            await Console.Error.WriteLineAsync($"{problem}\n{Usage}");
            return 2;
        }

        var path = Path.GetFullPath(arguments[1]);
        var ottla = File.Exists(path) ? path : null;
        if (ottla is null)
            NodeProcess.KafkaHome = path;

        var duration = TimeSpan.FromSeconds(seconds);
        await (isLargeNode ? LargeNode.Run(ottla, size, duration) : ManyBrokers.Run(ottla, (int)size, duration));
        return 0;
    }

    private static double Number(string[] arguments, int index, double otherwise)
    {
        if (index >= arguments.Length)
            return otherwise;
        var isNumber = double.TryParse(arguments[index], CultureInfo.InvariantCulture, out var number);
        return isNumber && double.IsFinite(number) ? number : -1;
    }

    private static string? ProblemOf(string[] arguments, double size, double seconds, bool isLargeNode)
    {
        if (arguments.Length is < 2 or > 4)
            return "It takes one to three arguments.";
        if (!File.Exists(arguments[1]) && !File.Exists($"{arguments[1]}/bin/kafka-server-start.sh"))
            return $"{arguments[1]} is neither an executable nor a Kafka installation.";
        if (isLargeNode && size < LargeNode.SizeMin)
            return FormattableString.Invariant($"The size must be a number of at least {LargeNode.SizeMin}.");
        if (!isLargeNode && (size < 1 || !double.IsInteger(size)))
            return "The number of brokers must be a whole number above zero.";
        return seconds < 1 ? "The seconds must be a number of at least 1." : null;
    }
}
