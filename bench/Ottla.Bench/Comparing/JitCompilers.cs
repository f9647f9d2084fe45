using System.Globalization;

namespace Ottla.Bench.Comparing;

/// <summary>Reads the CPU time of a JVM's compiler threads from /proc. Other processes have none.</summary>
internal static class JitCompilers
{
    private const int UserColumn = 12;
    private const int SystemColumn = 13;

    /// <summary>Kafka's environment must have this variable, because the time of a thread that has ended cannot be read.</summary>
    public static (string Name, string Value) PermanentThreads => ("JAVA_TOOL_OPTIONS", "-XX:-UseDynamicNumberOfCompilerThreads");

    public static long ClockTicksOf(int processId) => Directory.GetDirectories($"/proc/{processId}/task").Sum(ClockTicksOfThread);

    private static long ClockTicksOfThread(string directory)
    {
        try
        {
            var stat = File.ReadAllText($"{directory}/stat");
            if (!stat.Contains("Compiler", StringComparison.Ordinal)) return 0;
            var afterName = stat[stat.LastIndexOf(')')..].Split(' ');
            return long.Parse(afterName[UserColumn], CultureInfo.InvariantCulture)
                + long.Parse(afterName[SystemColumn], CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            // Other threads can end at any time.
            return 0;
        }
    }
}
