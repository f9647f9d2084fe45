namespace Ottla.Registry.Records;

/// <summary>A subject named `:.context:name` is in a context, which has IDs of its own. All others are in the default context.</summary>
internal static class SubjectNames
{
    private const string DefaultPrefix = ":.:";

    /// <summary>The prefix with both colons; empty for the default context.</summary>
    public static string ContextOf(string? subject) =>
        subject is [':', '.', ..] && subject.IndexOf(':', 2) is > 2 and var end ? subject[..(end + 1)] : "";

    public static string WithoutDefaultContext(string subject) =>
        subject.StartsWith(DefaultPrefix, StringComparison.Ordinal) ? subject[DefaultPrefix.Length..] : subject;

    /// <summary>A reference without a context is in that of the schema that has it.</summary>
    public static string Resolve(string reference, string from) => reference is [':', '.', ..] ? WithoutDefaultContext(reference) : ContextOf(from) + reference;
}
