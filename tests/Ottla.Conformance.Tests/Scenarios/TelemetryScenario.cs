using Ottla.Conformance.Tests.Clusters;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Client metrics (KIP-714). Kafka serves these APIs even if it has no plug-in that receives them.</summary>
internal sealed class TelemetryScenario : Scenario
{
    public override async Task Run()
    {
        await Call<IncrementalAlterConfigsResponse>(
            ConfigRequests.Set(ConfigRequests.ClientMetricsType, "telemetry", "metrics", "org.apache.kafka.")
        );
        var subscribed = await CompareAs(User.Anonymous, 0, "a new client", new GetTelemetrySubscriptionsRequest());
        var subscription = Assert.IsType<GetTelemetrySubscriptionsResponse>(subscribed);
        var push = new PushTelemetryRequest
        {
            ClientInstanceId = subscription.ClientInstanceId,
            SubscriptionId = subscription.SubscriptionId,
        };
        await CompareAs(User.Anonymous, "a push", push);
        await CompareAs(User.Anonymous, "a push before its time", push);
        await CompareAs(
            User.Anonymous,
            "an unknown subscription",
            new PushTelemetryRequest { ClientInstanceId = Missing.Id }
        );
        await Compare("no client instance", new PushTelemetryRequest());
        await Call<IncrementalAlterConfigsResponse>(
            ConfigRequests.Set(
                ConfigRequests.ClientMetricsType,
                "telemetry",
                "metrics",
                null,
                ConfigRequests.DeleteOperation
            )
        );
    }
}
