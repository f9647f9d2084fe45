namespace Ottla.Protocol.Extensions;

// The values of these enums are part of the stored and wire format of HistoryBody.

public enum ChangeKind
{
    /// <summary>A request whose effect is not recorded apart from it, such as DeleteRecords or DeleteGroups.</summary>
    Operation,
    Topic,
    Config,
    Acl,
    User,
    Quota,
}

public enum ChangeAction
{
    Created,
    Changed,
    Deleted,
}

public enum ChangeSource
{
    /// <summary>The metadata log has this change.</summary>
    Committed,

    /// <summary>A request that has succeeded.</summary>
    Requested,

    /// <summary>A request that has timed out, and may have been applied.</summary>
    Attempted,
}

public enum GapCause
{
    /// <summary>The history had not begun, or has expired.</summary>
    NotKept,
    Stopped,
    Crashed,
    Damaged,

    /// <summary>The disk was full, failed or too slow.</summary>
    NotWritten,

    /// <summary>The size limit has made room for newer history.</summary>
    Dropped,

    /// <summary>The response would have been too large.</summary>
    TooMuch,

    /// <summary>The broker was unregistered.</summary>
    Removed,
    Unreachable,

    /// <summary>The broker runs Apache Kafka or an older release.</summary>
    Unsupported,
    Disabled,

    /// <summary>The broker had just started or was stalled, or its samples of that time have been dropped.</summary>
    NoSample,
}
