using System.Net;
using System.Net.Sockets;

namespace Ottla.Console.Logins;

/// <summary>
/// Limits password guessing: after a few failed logins, an address must wait a minute before each further attempt.
/// </summary>
/// <remarks>It counts by address, not by user, so that an attacker cannot lock a user out. It is thread-safe.</remarks>
internal sealed class LoginRateLimiter(TimeProvider time)
{
    private const int FailuresBeforeDelay = 5;

    /// <summary>
    /// The most addresses that are tracked, at about 100 bytes each. Beyond the limit the oldest is evicted, so an
    /// attacker with more addresses is slowed only by password hashing.
    /// </summary>
    private const int AddressesMax = 10_000;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan FailureRetention = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Failures> _failuresByAddress = [];

    /// <summary>Returns how long the address must wait before its next attempt, or zero.</summary>
    public TimeSpan RemainingDelay(IPAddress? address)
    {
        lock (_lock)
        {
            if (
                !_failuresByAddress.TryGetValue(AddressKey(address), out var failures)
                || failures.Count < FailuresBeforeDelay
            )
                return TimeSpan.Zero;
            var left = RetryDelay - time.GetElapsedTime(failures.LastFailureTimestamp);
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    public void RecordFailure(IPAddress? address, string user)
    {
        lock (_lock)
        {
            var (key, now) = (AddressKey(address), time.GetTimestamp());
            var isKnown = _failuresByAddress.TryGetValue(key, out var failures);
            var hasRecentFailures =
                isKnown && time.GetElapsedTime(failures.LastFailureTimestamp, now) < FailureRetention;
            var previous = hasRecentFailures ? failures : default;
            if (!isKnown && _failuresByAddress.Count == AddressesMax)
            {
                var oldest = _failuresByAddress.MinBy(entry => entry.Value.LastFailureTimestamp);
                _failuresByAddress.Remove(oldest.Key);
            }

            var userHash = HashOf(user);
            var countOfUser = previous.LastUserHash == userHash ? previous.CountOfLastUser + 1 : 1;
            _failuresByAddress[key] = new(previous.Count + 1, now, userHash, countOfUser);
        }
    }

    /// <summary>
    /// Forgives the address's latest consecutive failures if they were for this user, who probably mistyped the
    /// password. Failures for other users still count, so that an attacker cannot reset the limit by logging in to a
    /// valid account.
    /// </summary>
    public void RecordSuccess(IPAddress? address, string user)
    {
        lock (_lock)
        {
            if (
                !_failuresByAddress.TryGetValue(AddressKey(address), out var failures)
                || failures.LastUserHash != HashOf(user)
            )
                return;
            _failuresByAddress[AddressKey(address)] = failures with
            {
                Count = failures.Count - failures.CountOfLastUser,
                CountOfLastUser = 0,
            };
        }
    }

    /// <summary>
    /// A name can be as long as a request, so only its hash is kept. The hash function has a random seed.
    /// </summary>
    private static int HashOf(string user) => user.GetHashCode(StringComparison.Ordinal);

    /// <summary>Groups IPv6 addresses by their /64 network, because one machine can use all addresses in it.</summary>
    public static string AddressKey(IPAddress? address)
    {
        if (address is null)
            return "";
        if (address.IsIPv4MappedToIPv6)
            address = address.MapToIPv4();
        return address.AddressFamily == AddressFamily.InterNetworkV6
            ? Convert.ToHexString(address.GetAddressBytes().AsSpan(0, 8))
            : address.ToString();
    }

    /// <param name="CountOfLastUser">
    /// How many of the latest failures in a row were for the user with <paramref name="LastUserHash"/>.
    /// </param>
    private readonly record struct Failures(
        int Count,
        long LastFailureTimestamp,
        int LastUserHash,
        int CountOfLastUser
    );
}
