namespace Ottla.RecordSets;

/// <summary>
/// A filter, schema or file is invalid, or the work on a set of records cannot continue without a wrong result. The
/// message is for the user.
/// </summary>
public sealed class RecordSetException(string message) : Exception(message);
