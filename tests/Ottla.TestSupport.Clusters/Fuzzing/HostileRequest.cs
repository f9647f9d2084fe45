using Ottla.Protocol.Primitives;

namespace Ottla.TestSupport.Fuzzing;

/// <summary>A well-formed request with values that no normal client sends.</summary>
/// <param name="What">Which field has which value, for the report.</param>
internal sealed record HostileRequest(ApiKey Key, short Version, string What, byte[] Frame)
{
    public override string ToString() => $"{Key} v{Version} with {What}";
}
