namespace Ottla.OlderKafka.Tests;

/// <summary>One command or console request, and what it must print.</summary>
/// <param name="Command">Its words, separated by spaces.</param>
/// <param name="Expected">A pattern for the output if the cluster is new enough.</param>
/// <param name="Needs">If the cluster does not meet this, the step must fail and name it.</param>
internal sealed record Step(string Command, string Expected = "", Requirement? Needs = null)
{
    /// <summary>Whether the step fails, with <see cref="Expected"/>, even on a cluster that is new enough.</summary>
    public bool Fails { get; init; }

    /// <summary>Whether the step only reads, and can be repeated until earlier changes reach all brokers.</summary>
    public bool IsRepeatable { get; init; }

    public static Step Change(string command, string expected = "", Requirement? needs = null) =>
        new(command, expected, needs);

    public static Step Read(string command, string expected = "", Requirement? needs = null) =>
        new(command, expected, needs) { IsRepeatable = true };

    /// <summary>A step that needs a newer release than any of these clusters has.</summary>
    public static Step TooNew(string command, string release) => new(command, Needs: Requirement.Kafka(release));

    public static Step Refused(string command, string expected, Requirement? needs = null) =>
        new(command, expected, needs) { Fails = true };
}
