namespace Ottla.Security;

/// <summary>What an audit line records.</summary>
public enum AuditKind
{
    /// <summary>A request to change something that the authorizer allowed.</summary>
    Change,

    /// <summary>An operation that the authorizer refused.</summary>
    Denial,

    /// <summary>A failed login, or any login to the console.</summary>
    Login,

    /// <summary>Records that the console sent as a file.</summary>
    Export,
}

/// <summary>Who caused an audit event.</summary>
/// <param name="Principal">Such as <c>User:alice</c>. For a failed login it is the claimed one, or null.</param>
/// <param name="Address">The client's IP address.</param>
/// <param name="Listener">The name of the Kafka listener, or the config of the HTTP listener.</param>
/// <param name="ClientId">The Kafka client ID or the HTTP user agent.</param>
public sealed record AuditSource(string? Principal, string Address, string Listener, string? ClientId)
{
    /// <summary>A broker forwarded the request to this controller.</summary>
    public bool IsForwarded { get; init; }
}

/// <summary>One line of the audit log. No member may contain a secret.</summary>
/// <param name="Kind">What it records.</param>
/// <param name="Source">Who caused it.</param>
/// <param name="Action">
/// The API or the login mechanism. It comes from a fixed set, because each has its own rate limit.
/// </param>
/// <param name="Resource">Such as <c>Topic:orders</c>; null for a login.</param>
/// <param name="Outcome"><see cref="Success"/>, <see cref="Unknown"/>, or why it failed.</param>
/// <param name="Detail">What was requested, or the reason for the outcome.</param>
public sealed record AuditEvent(
    AuditKind Kind,
    AuditSource Source,
    string Action,
    string? Resource,
    string Outcome,
    string? Detail
)
{
    /// <summary>The topic that the detail of a change to a group names.</summary>
    public string? Topic { get; init; }

    /// <summary>The outcome of a completed change or login.</summary>
    public const string Success = "success";

    /// <summary>The outcome of a change whose request ended without a result. It may have been applied.</summary>
    public const string Unknown = "unknown";
}
