namespace Ottla.Broker.Producing;

/// <summary>
/// Predicts how a producer reacts to errors, from the client software name in its ApiVersions request.
/// </summary>
internal static class ProducerSoftware
{
    /// <summary>
    /// Whether the producer must be assumed to keep its epoch and sequence numbers after OUT_OF_ORDER_SEQUENCE_NUMBER,
    /// and so to fail. The Java producer instead recovers by starting a new epoch.
    /// </summary>
    /// <remarks>
    /// librdkafka and KafkaJS fail on that error. Applications can change the software name that librdkafka sends, so
    /// every name except the Java client's counts as such a producer.
    /// </remarks>
    public static bool TreatsSequenceErrorAsFatal(string name) => name != "apache-kafka-java";
}
