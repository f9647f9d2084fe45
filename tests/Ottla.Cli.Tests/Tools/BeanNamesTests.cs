using Ottla.Cli.Options;
using Ottla.Cli.Tools.Monitoring;

namespace Ottla.Cli.Tests.Tools;

public sealed class BeanNamesTests
{
    private static readonly (string, string)[] Samples =
    [
        ("kafka_server_replicamanager_partitioncount", "7"),
        ("kafka_server_replicafetchermanager_maxlag{clientId=\"Replica\"}", "4"),
        ("kafka_server_kafkaserver_clusterid_info{clusterId=\"abc\"}", "1"),
        ("kafka_server_brokertopicmetrics_bytesin_total", "1000"),
        ("kafka_server_brokertopicmetrics_bytesin_total{topic=\"a,b\"}", "600"),
        ("kafka_network_requestmetrics_totaltimems_count{request=\"Produce\"}", "12"),
        ("kafka_network_requestmetrics_totaltimems{request=\"Produce\",quantile=\"0.99\"}", "3.5"),
        ("kafka_network_requestmetrics_totaltimems{request=\"Fetch\",quantile=\"0.99\"}", "500"),
    ];

    [Theory]
    [InlineData("kafka.server:clientId=Replica,type=ReplicaFetcherManager,name=MaxLag", "Value=4")]
    [InlineData("kafka.server:type=KafkaServer,name=ClusterId", "Value=abc")]
    [InlineData("kafka.server:type=ReplicaManager,name=PartitionCount", "Value=7")]
    [InlineData("kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec", "Count=1000")]
    [InlineData("kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=a,b", null)]
    [InlineData("kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce", "99thPercentile=3.5 Count=12")]
    [InlineData("kafka.server:type=ReplicaManager,name=Nothing", "")]
    public void An_MBean_is_found_by_its_name_with_its_attributes(string bean, string? found)
    {
        var names = new MBeanSelector([bean], null);
        if (found is null)
            Assert.Throws<ToolException>(() => names.SelectValues(Samples));
        else
            Assert.Equal(
                found,
                string.Join(' ', names.SelectValues(Samples).Select(f => $"{f.Name[(bean.Length + 1)..]}={f.Value}"))
            );
        if (found == "")
            Assert.Equal([bean], names.Missing(names.SelectValues(Samples)));
    }

    [Fact]
    public void Attributes_can_be_filtered_and_all_samples_are_returned_without_a_bean_name()
    {
        Assert.Equal(
            "3.5",
            Assert
                .Single(
                    new MBeanSelector(
                        ["kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce"],
                        ["99thPercentile"]
                    ).SelectValues(Samples)
                )
                .Value
        );
        Assert.Equal(Samples, new MBeanSelector([], null).SelectValues(Samples));
    }
}
