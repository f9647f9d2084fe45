using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;
using Ottla.Conformance.Tests.Scenarios;
using Ottla.TestSupport.Processes;

namespace Ottla.Conformance.Tests;

/// <summary>
/// Sends every API at every version to Apache Kafka and to Ottla, in the same state, and compares the responses.
/// </summary>
[Long]
[Trait("Needs", "Kafka")]
public sealed class KafkaComparisonTests
{
    [Theory]
    [InlineData("4.4", true)]
    [InlineData("4.4", false)]
    [InlineData("3.9", true)]
    [InlineData("3.6", true)]
    public async Task Every_version_of_every_API_gets_Kafkas_response(string featureLevelsOf, bool hasAuthorizer)
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        var options = new ClusterOptions(featureLevelsOf, hasAuthorizer);
        var transcripts = await Task.WhenAll(
            Script.Run(Implementation.Kafka, options),
            Script.Run(Implementation.Ottla, options)
        );
        var (kafka, ottla) = (transcripts[0], transcripts[1]);

        var differences = Transcript
            .Compare(kafka, ottla)
            .Where(difference => !IntendedDifferences.Contains(difference));
        string[] findings =
        [
            .. kafka.Failures,
            .. ottla.Failures,
            .. Transcript.Describe(differences),
            .. VersionsWithoutRequest(ottla),
        ];
        Assert.True(
            findings.Length == 0,
            $"{findings.Length} findings in {ottla.Exchanges.Count} responses:\n{string.Join('\n', findings)}"
        );
    }

    /// <summary>The schemas define what a node serves, and the comparison of ApiVersions proves that.</summary>
    private static IEnumerable<string> VersionsWithoutRequest(Transcript transcript)
    {
        var sent = transcript
            .Exchanges.Select(exchange => (exchange.Route.Listener, exchange.Api, exchange.Version))
            .ToHashSet();
        foreach (var api in ApiMessages.All)
        {
            for (var version = api.StableVersions.Min; version <= api.StableVersions.Max; version++)
            {
                if (api.ServedByBroker && !sent.Contains((Listener.Broker, api.Key, version)))
                    yield return $"The script sends no {api.Key} v{version} to the broker.";
                if (api.ServedByController && !sent.Contains((Listener.Controller, api.Key, version)))
                    yield return $"The script sends no {api.Key} v{version} to the controller.";
            }
        }
    }
}
