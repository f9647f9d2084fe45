using Ottla.Backup.Format;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Saving;

/// <summary>
/// Decides whether something that a backup cannot read makes it partial, and adds the note. No I/O; not thread-safe.
/// </summary>
/// <remarks>
/// `--accept-loss` covers only what would otherwise keep every later backup partial, such as withdrawn rights. It does
/// not cover an outage, so that it gives up nothing more if a broker happens to restart during that run.
/// </remarks>
/// <param name="isAccepted">Whether the run has `--accept-loss`.</param>
/// <param name="previous">The previous backup of the series.</param>
internal sealed class Losses(bool isAccepted, Manifest? previous, List<Note> notes)
{
    public const string Remedy = "If that is intended, run the backup once with --accept-loss.";

    private readonly HashSet<string> _earlierTopicIds = [.. previous?.AcceptedLosses ?? []];
    private readonly HashSet<string> _topicIds = [];

    public bool IsAccepted => isAccepted;

    public bool HasGivenUp(string topicId) => _topicIds.Contains(topicId);

    /// <summary>Returns whether the backup does without a topic that it cannot read.</summary>
    /// <param name="problem">A sentence for the note if it does not.</param>
    public bool GiveUpOrReport(string name, string id, ErrorCode error, string problem)
    {
        if (!error.IsDenial() || !(isAccepted || _earlierTopicIds.Contains(id)))
        {
            notes.Add(new(Note.Incomplete, error.IsDenial() ? $"{problem} {Remedy}" : problem));
            return false;
        }

        if (_topicIds.Add(id))
            notes.Add(new(Note.NotSaved, $"Topic {name}, whose loss was accepted ({error.ProtocolName()})."));
        return true;
    }

    /// <summary>
    /// Reports something that the previous backup has, and that this one will not be able to read until an operator
    /// acts. Returns whether this backup keeps the previous copy.
    /// </summary>
    /// <param name="what">For example, "the ACLs".</param>
    public bool KeepsPreviousCopy(string what, string why)
    {
        var note = isAccepted
            ? new Note(Note.NotSaved, $"The loss of {what} was accepted ({why}).")
            : new Note(Note.Incomplete, $"Cannot read {what} ({why}). This backup has the previous copy. {Remedy}");
        notes.Add(note);
        return !isAccepted;
    }

    /// <summary>
    /// The accepted losses for the manifest. One ends when a record of its topic is saved. An empty topic proves
    /// nothing, because it is never fetched.
    /// </summary>
    public List<string> AcceptedTopicIds(IEnumerable<SavedTopic> saved)
    {
        var emptyTopicIds = saved.Where(topic => !topic.Files.Any()).Select(topic => topic.Id);
        return [.. _topicIds.Union(_earlierTopicIds.Intersect(emptyTopicIds)).Order(StringComparer.Ordinal)];
    }
}
