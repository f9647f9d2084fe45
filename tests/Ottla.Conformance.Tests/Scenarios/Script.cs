using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>All scenarios, in the order in which they run. A later one can see what an earlier one has left.</summary>
internal static class Script
{
    public static async Task<Transcript> Run(Implementation implementation, ClusterOptions options)
    {
        await using var cluster = new ComparedCluster(implementation, options);
        await cluster.Start();
        using var session = new Session(cluster);
        await new Setup { Session = session }.Run();
        foreach (var scenario in ScenariosOf(session))
        {
            if (await Record.ExceptionAsync(scenario.Run) is { } failure)
                session.Transcript.Failures.Add(
                    $"{scenario.GetType().Name} failed on {implementation}: {failure}\n{cluster.LogTail}"
                );
        }

        return session.Transcript;
    }

    private static IEnumerable<Scenario> ScenariosOf(Session session)
    {
        yield return new MetadataScenario { Session = session };
        yield return new ProduceScenario { Session = session };
        yield return new FetchScenario { Session = session };
        yield return new ClassicGroupScenario { Session = session };
        yield return new OffsetScenario { Session = session };
        yield return new ConsumerGroupScenario { Session = session };
        yield return new TransactionScenario { Session = session };
        yield return new ShareGroupScenario { Session = session };
        yield return new ShareStateScenario { Session = session };
        yield return new StreamsGroupScenario { Session = session };
        yield return new RecreatedTopicScenario { Session = session };
        yield return new TelemetryScenario { Session = session };
        foreach (var listener in Enum.GetValues<Listener>())
        {
            yield return new ClusterScenario { Session = session, Listener = listener };
            yield return new TopicScenario { Session = session, Listener = listener };
            yield return new ConfigScenario { Session = session, Listener = listener };
            yield return new AclScenario { Session = session, Listener = listener };
            yield return new CredentialScenario { Session = session, Listener = listener };
            yield return new QuotaScenario { Session = session, Listener = listener };
            yield return new QuorumScenario { Session = session, Listener = listener };
            yield return new FeatureScenario { Session = session, Listener = listener };
        }

        yield return new ThrottleScenario { Session = session };
        yield return new RegistrationScenario { Session = session, Listener = Listener.Controller };
        yield return new ReplicaScenario { Session = session };
        yield return new DiskScenario { Session = session };
    }
}
