namespace Ottla.Network.Links;

/// <summary>Bounds the responses that several connections hold together. Thread-safe.</summary>
public interface IResponseMemory
{
    /// <summary>Waits until a response may be received. Returns null if it is small enough to need no lease.</summary>
    /// <exception cref="IOException">The response can never fit.</exception>
    ValueTask<IDisposable?> Reserve(int bytes, CancellationToken cancellation);
}
