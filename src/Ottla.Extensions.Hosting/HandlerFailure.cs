namespace Ottla.Extensions.Hosting;

/// <summary>Why a record has failed its last attempt, or could not be deserialized.</summary>
internal sealed record HandlerFailure(Exception Error, bool IsRetriable);
