namespace Ottla.Broker.Producing;

/// <summary>What a producer does after an error, by the software name in its ApiVersions request.</summary>
internal static class ProducerSoftware
{
    /// <summary>Whether OUT_OF_ORDER_SEQUENCE_NUMBER for its oldest batch is fatal, as in librdkafka, or fails the records.</summary>
    /// <remarks>librdkafka's bindings have names such as `confluent-kafka-go` and `rdkafka-ruby`.</remarks>
    public static bool KeepsSequence(string name) =>
        name.Contains("rdkafka", StringComparison.Ordinal)
        || name.StartsWith("confluent-kafka", StringComparison.Ordinal)
        || name.StartsWith("ottla", StringComparison.Ordinal);
}
