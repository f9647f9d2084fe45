using Ottla.Security;

namespace Ottla.Broker.Audit;

/// <summary>Events that share a rate limit, such as the denials of one API.</summary>
internal sealed record AuditCategory(AuditKind Kind, string Action, bool IsSuccess)
{
    public static AuditCategory Of(AuditEvent audited) =>
        new(audited.Kind, audited.Action, audited.Outcome == AuditEvent.Success);
}

/// <summary>
/// Limits how many audit lines are written in each 10-second window. Lines are counted for each category, and within a
/// category for each source, which is a user or a client address. So a client that floods the audit log loses its own
/// lines, but cannot push out the lines of other clients or categories.
/// </summary>
/// <remarks>The caller must hold a lock.</remarks>
internal sealed class AuditBudget(TimeProvider time)
{
    public static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The most lines for successful actions of one source. It is twice the number of topics or ACLs that one request
    /// can change.
    /// </summary>
    private const int SuccessesPerSourceMax = 20_000;

    private const int FailuresPerSourceMax = 100;

    /// <summary>
    /// Once a category of failures has this many lines in a window, only the first failure of each new source is still
    /// logged.
    /// </summary>
    private const int RepeatedFailuresMax = 500;

    /// <summary>The most sources per category and window, which bounds memory. Further sources get no lines.</summary>
    private const int SourcesMax = 1_000;

    private readonly Dictionary<AuditCategory, CategoryUsage> _usage = [];
    private long _windowStart = time.GetTimestamp();

    /// <summary>Counts the event and returns true if its line may be written.</summary>
    public bool TryAdmit(AuditEvent audited)
    {
        if (time.GetElapsedTime(_windowStart) >= Window)
        {
            _windowStart = time.GetTimestamp();
            _usage.Clear();
        }

        var category = AuditCategory.Of(audited);
        if (!_usage.TryGetValue(category, out var usage))
            _usage[category] = usage = new();

        // A client can claim any name at a login, so logins, like anonymous clients, are counted by address.
        var isIdentified =
            audited.Kind != AuditKind.Login && audited.Source.Principal != Principal.Anonymous.ToString();
        var source = isIdentified && audited.Source.Principal is { } principal ? principal : audited.Source.Address;
        var lines = usage.LinesBySource.GetValueOrDefault(source);
        if (!IsWithinLimit(category, usage, lines))
            return false;
        usage.LinesBySource[source] = lines + 1;
        usage.Lines++;
        return true;
    }

    private static bool IsWithinLimit(AuditCategory category, CategoryUsage usage, int linesOfSource)
    {
        if (linesOfSource == 0)
            return usage.LinesBySource.Count < SourcesMax;
        if (category.IsSuccess)
            return linesOfSource < SuccessesPerSourceMax;
        return linesOfSource < FailuresPerSourceMax && usage.Lines < RepeatedFailuresMax;
    }

    private sealed class CategoryUsage
    {
        public Dictionary<string, int> LinesBySource { get; } = [];

        public int Lines { get; set; }
    }
}
