namespace Ottla.Extensions.Hosting;

/// <summary>
/// Thrown by a handler or middleware to report that a failure is not the record's, as when a database is down.
/// </summary>
/// <remarks>
/// The consumer keeps its partitions, and retries the record with a backoff until the outage ends. These attempts do
/// not count toward <c>MaxAttempts</c>, so the record does not become a dead letter. The health check is degraded
/// meanwhile.
/// </remarks>
public sealed class DependencyUnavailableException(string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    /// <summary>Libraries between the handler and the code that throws may wrap the exception.</summary>
    internal static bool IsCauseOf(Exception? failure) =>
        failure switch
        {
            null => false,
            DependencyUnavailableException => true,
            AggregateException several => several.InnerExceptions.Any(IsCauseOf),
            _ => IsCauseOf(failure.InnerException),
        };
}
