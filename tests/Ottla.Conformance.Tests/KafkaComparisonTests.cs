using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;
using Ottla.Conformance.Tests.Differences;
using Ottla.Conformance.Tests.Recording;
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
    private static readonly ClusterOptions[] _clusters =
    [
        new("4.4", HasAuthorizer: true),
        new("4.4", HasAuthorizer: false),
        new("3.9", HasAuthorizer: true),
        new("3.6", HasAuthorizer: true),
    ];

    /// <summary>It is one test, because an intended difference may occur in only one of the clusters.</summary>
    [Fact]
    public async Task Every_version_of_every_API_gets_Kafkas_response_or_the_intended_one()
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        var comparison = new Comparison(IntendedDifferences.Results);
        var findings = new List<string>();
        foreach (var options in _clusters)
            findings.AddRange((await Compare(comparison, options)).Select(finding => $"{options}: {finding}"));
        findings.AddRange(comparison.Unneeded());

        Assert.True(findings.Count == 0, $"{findings.Count} findings:\n{string.Join('\n', findings)}");
    }

    private static async Task<List<string>> Compare(Comparison comparison, ClusterOptions options)
    {
        var key = RecordingKey.Of(NodeProcess.KafkaHome, options);
        var recording = RecordingCache.Default.Find(key);
        var transcripts = await Task.WhenAll(
            recording is null ? Script.Run(Implementation.Kafka, options) : Task.FromResult(recording),
            Script.Run(Implementation.Ottla, options)
        );
        var (kafka, ottla) = (transcripts[0], transcripts[1]);
        var source = recording is null ? "a running Kafka" : $"the recording {key}";
        TestContext.Current.TestOutputHelper?.WriteLine($"{options}: {kafka.Responses.Count} responses from {source}");

        List<string> findings = [.. comparison.Compare(kafka, ottla), .. VersionsWithoutRequest(ottla)];
        // A finding can be an accident on Kafka's side, which a recording would repeat in every later run.
        if (recording is null && findings.Count == 0)
            RecordingCache.Default.Store(key, kafka);
        return findings;
    }

    /// <summary>The schemas define what a node serves, and the comparison of ApiVersions proves that.</summary>
    private static IEnumerable<string> VersionsWithoutRequest(Transcript transcript)
    {
        var sent = transcript
            .Responses.Keys.Select(exchange => (exchange.Route.Listener, exchange.Api, exchange.Version))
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
