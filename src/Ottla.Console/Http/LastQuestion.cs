using System.Runtime.CompilerServices;
using Ottla.Network;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Http;

/// <summary>What the cluster was asked last for the HTTP request that is being served, so that its error can name API and broker.</summary>
/// <remarks>It goes with the request's asynchronous flow, because all visitors share one client.</remarks>
internal static class LastQuestion
{
    private static readonly AsyncLocal<StrongBox<string>> _ofRequest = new();

    /// <summary>`CreateTopics at host:9092`; null where nothing was asked.</summary>
    public static string? Text => _ofRequest.Value?.Value;

    public static void BeginRequest() => _ofRequest.Value = new();

    public static void Note(ApiKey api, NodeAddress broker) => _ofRequest.Value?.Value = $"{api} at {broker}";
}
