namespace Ottla.Backup;

/// <summary>A selection of topics, as the user wrote it and as a predicate.</summary>
internal sealed record TopicPattern(string Text, Func<string, bool> Matches);
