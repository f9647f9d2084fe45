using Ottla.Conformance.Tests.Clusters;

namespace Ottla.Conformance.Tests.Comparing;

/// <summary>Identifies one request of the script, which both clusters receive.</summary>
/// <param name="Situation">What the request tries, such as "a missing topic".</param>
internal sealed record Exchange(ApiKey Api, short Version, string Situation, Route Route);
