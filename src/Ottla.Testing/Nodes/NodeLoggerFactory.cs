using Microsoft.Extensions.Logging;

namespace Ottla.Testing;

/// <summary>
/// A node's loggers. They stop logging when the node is killed, and a logger that throws does not harm the node.
/// </summary>
/// <remarks>Test frameworks throw when something writes to the output of a test that has ended.</remarks>
internal sealed class NodeLoggerFactory(ILoggerFactory inner, string categoryPrefix, SimulatedProcess process)
    : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) =>
        new NodeLogger(inner.CreateLogger(categoryPrefix + categoryName), process);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The test owns the inner factory.
    }

    private sealed class NodeLogger(ILogger inner, SimulatedProcess process) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => !process.IsKilled && inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            try
            {
                if (!process.IsKilled)
                    inner.Log(logLevel, eventId, state, exception, formatter);
            }
            catch (Exception failed) when (failed is not OutOfMemoryException)
            {
                // There is nowhere to report a logger's failure.
            }
        }
    }
}
