using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Ottla.OlderKafka.Tests;

/// <summary>What a step has printed, and whether it has reported success.</summary>
internal sealed record Outcome(bool HasSucceeded, string Text);

/// <summary>Runs steps in order, logs their output, and reports all wrong outcomes at the end.</summary>
internal static class Sweep
{
    private const int LoggedCharsMax = 1_500;

    /// <summary>How long a change may take to reach all brokers.</summary>
    private static readonly TimeSpan _propagationTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    public static async Task Run(ClusterKind kind, IEnumerable<Step> steps, Func<string, Task<Outcome>> run)
    {
        List<string> failures = [];
        foreach (var step in steps)
        {
            var isTooOld = step.Needs is not null && !kind.Meets(step.Needs);
            var mustSucceed = !isTooOld && !step.Fails;
            var pattern = isTooOld ? step.Needs!.Pattern : step.Expected;

            var clock = Stopwatch.StartNew();
            var outcome = await run(step.Command);
            while (step.IsRepeatable && !isTooOld && !IsRight(outcome) && clock.Elapsed < _propagationTimeout)
            {
                await Task.Delay(_pause);
                outcome = await run(step.Command);
            }

            var text = outcome.Text[..Math.Min(outcome.Text.Length, LoggedCharsMax)].Trim();
            var result = outcome.HasSucceeded ? "succeeded" : "failed";
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"> {step.Command}: {result} after {clock.Elapsed.TotalSeconds:0} s\n{text}"
            );
            if (!IsRight(outcome))
                failures.Add(
                    $"`{step.Command}` must {(mustSucceed ? "succeed" : "fail")} with /{pattern}/, and {result}:\n{text}"
                );

            bool IsRight(Outcome found) => found.HasSucceeded == mustSucceed && Regex.IsMatch(found.Text, pattern);
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }
}
