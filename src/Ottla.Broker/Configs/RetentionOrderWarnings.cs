using Microsoft.Extensions.Logging;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;

namespace Ottla.Broker.Configs;

/// <summary>
/// Warns of stored defaults that break the <see cref="RetentionOrder"/> on this broker. Used by the loop that applies
/// metadata.
/// </summary>
/// <param name="initial">The config of the properties, whose violations the start has already logged.</param>
internal sealed partial class RetentionOrderWarnings(EffectiveConfig initial, ILogger log)
{
    private List<RetentionOrderViolation> _logged = RetentionOrder.CheckDefaults(initial);

    public void LogNew(EffectiveConfig config)
    {
        var violations = RetentionOrder.CheckDefaults(config);
        foreach (var violation in violations.Except(_logged))
            LogViolation(log, violation.Warning);
        _logged = violations;
    }

    [LoggerMessage(EventId = 1292, Level = LogLevel.Warning, Message = "{Warning} Correct it with ottla configs")]
    private static partial void LogViolation(ILogger logger, string warning);
}
