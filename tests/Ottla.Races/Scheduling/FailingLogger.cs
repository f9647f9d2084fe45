using Microsoft.Extensions.Logging;

namespace Ottla.Races.Scheduling;

/// <summary>Fails the run if the product logs an error, as it does for an exception that it has caught.</summary>
internal sealed class FailingLogger : ILogger
{
    public static readonly FailingLogger Instance = new();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Scheduler.Check(!IsEnabled(logLevel), formatter(state, exception));
}
