using Confluent.Kafka;
using Microsoft.Extensions.Logging.Abstractions;
using Streamiz.Kafka.Net;
using Streamiz.Kafka.Net.SerDes;
using Streamiz.Kafka.Net.Table;

/// <summary>A table of the number of orders for each product. Its changes are written to the topic sales.</summary>
public static class Sales
{
    public static KafkaStream CreateStream(string bootstrapServers, string stateDirectory)
    {
        var builder = new StreamBuilder();
        builder
            .Stream<string, string>("orders")
            .GroupByKey()
            .Count(InMemory.As<string, long>("orders-by-product"))
            .ToStream()
            .MapValues((count, _) => $"{count}")
            .To("sales");
        var config = new StreamConfig<StringSerDes, StringSerDes>
        {
            ApplicationId = "sales",
            BootstrapServers = bootstrapServers,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            StateDir = stateDirectory,
            Logger = NullLoggerFactory.Instance,
        };
        return new KafkaStream(builder.Build(), config);
    }
}
