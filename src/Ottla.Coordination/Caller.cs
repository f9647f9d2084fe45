using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Coordination;

/// <summary>The context of a coordinator request: the client and the API version.</summary>
/// <param name="ClientId">The client ID from the request header, or empty if it has none.</param>
/// <param name="ClientHost">Address of the connection as Kafka prints it: `/127.0.0.1`.</param>
/// <param name="ApiVersion">Version of the request.</param>
/// <param name="Api">The API key, for logging.</param>
/// <param name="IsOneOfMany">
/// Whether the calling thread has more work waiting: requests of other connections, or other parts of this request.
/// </param>
public readonly record struct Caller(
    string ClientId,
    string ClientHost,
    short ApiVersion,
    ApiKey Api = default,
    bool IsOneOfMany = false
)
{
    /// <summary>
    /// Whether the client may describe a topic, which a subscription by pattern requires; null if it may describe all.
    /// Any thread.
    /// </summary>
    public Func<string, bool>? MayDescribeTopic { get; init; }

    /// <summary>The name of the client's principal.</summary>
    public string? User { get; init; }

    /// <summary>The size of the request, from which the size of a new member is estimated.</summary>
    public int RequestBytes { get; init; }

    /// <summary>
    /// Whether the response is so cheap to send that the thread which completes it should do that at the end of its
    /// poll round, instead of waking another thread.
    /// </summary>
    public bool ResumesInPollRound { get; init; }

    /// <summary>Whether a commit without a member is not just one of a consumer's long series of such commits.</summary>
    public bool MayBeReset { get; init; }

    /// <summary>Supplies objects that nothing uses once the request has its response, even if that is an error.</summary>
    public RequestArena? Arena { get; init; }
}
