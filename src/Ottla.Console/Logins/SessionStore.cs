using Ottla.Console.Http;
using Ottla.Runtime.Platform;

namespace Ottla.Console.Logins;

/// <summary>A logged-in user.</summary>
/// <param name="User">The name.</param>
/// <param name="Routes">Serves the user's requests.</param>
/// <param name="Identity">
/// The user's own Kafka credentials. Null if the session uses the console's identity, in which case
/// <paramref name="Routes"/> is shared with other sessions.
/// </param>
internal sealed record Session(string User, ApiRouteTable Routes, KafkaIdentity? Identity)
{
    /// <summary>Completes when the session ends, for whatever reason.</summary>
    public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>The login sessions by cookie token. They are kept only in memory, so a restart ends them.</summary>
/// <remarks>It is thread-safe.</remarks>
internal sealed class SessionStore(TimeProvider time)
{
    /// <summary>
    /// The maximum number of sessions. At the limit, a new login ends the least recently used session of the user who
    /// has the most sessions.
    /// </summary>
    private const int CountMax = 1_000;

    /// <summary>A visible page polls every few seconds, which keeps its session alive.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromHours(8);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (Session Session, long SeenTimestamp)> _sessions = [];

    /// <summary>Adds a session and returns its token.</summary>
    public string Begin(Session session)
    {
        var token = Machine.NewToken();
        lock (_lock)
        {
            if (_sessions.Count == CountMax)
            {
                var counts = _sessions.Values.CountBy(entry => entry.Session.User).ToDictionary();

                // Order by the user's number of sessions, descending, and then by last use.
                var evicted = _sessions.MinBy(entry => (-counts[entry.Value.Session.User], entry.Value.SeenTimestamp));
                End(evicted.Key);
            }

            _sessions.Add(token, (session, time.GetTimestamp()));
        }

        return token;
    }

    /// <summary>
    /// Returns the session and resets its idle time. Returns null if the token is unknown or has expired.
    /// </summary>
    public Session? Find(string token)
    {
        lock (_lock)
        {
            if (!_sessions.TryGetValue(token, out var session))
                return null;
            var now = time.GetTimestamp();
            if (time.GetElapsedTime(session.SeenTimestamp, now) > IdleTimeout)
            {
                End(token);
                return null;
            }

            _sessions[token] = session with { SeenTimestamp = now };
            return session.Session;
        }
    }

    public void End(string token)
    {
        lock (_lock)
        {
            if (!_sessions.Remove(token, out var ended))
                return;
            ended.Session.Ended.TrySetResult();
            // Close the user's own Kafka clients. Those of the console's identity are shared and stay open.
            if (ended.Session.Identity is not null)
                ended.Session.Routes.Close();
        }
    }
}
