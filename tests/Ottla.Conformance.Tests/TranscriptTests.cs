using System.Runtime.CompilerServices;
using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;

namespace Ottla.Conformance.Tests;

/// <summary>The comparison must find what differs, and must not excuse more than its table says.</summary>
public sealed class TranscriptTests
{
    [Fact]
    public void The_order_of_topics_and_their_random_IDs_make_no_difference() =>
        Assert.Empty(Compare(ResponseWith(Topic("a"), Topic("b")), ResponseWith(Topic("b"), Topic("a"))));

    [Fact]
    public void A_topic_that_is_described_twice_is_one_difference() =>
        Assert.Equal(["response/Topics[a#2]"], Compare(ResponseWith(Topic("a")), ResponseWith(Topic("a"), Topic("a"))));

    [Fact]
    public void The_order_of_replicas_is_a_difference() =>
        Assert.Equal(
            ["response/Topics[a]/Partitions[0]/ReplicaNodes"],
            Compare(ResponseWith(Topic("a", 1, 2)), ResponseWith(Topic("a", 2, 1)))
        );

    [Fact]
    public void A_closed_connection_is_a_difference() =>
        Assert.Equal(["response"], Compare(ResponseWith(), ottla: null));

    [Theory]
    [InlineData(ErrorCode.TopicAuthorizationFailed, ErrorCode.None)]
    [InlineData(ErrorCode.None, ErrorCode.TopicAuthorizationFailed)]
    [InlineData(ErrorCode.InvalidRequest, ErrorCode.None)]
    [InlineData(ErrorCode.TopicAuthorizationFailed, ErrorCode.UnknownTopicOrPartition)]
    public void Another_error_code_is_not_an_intended_difference(ErrorCode kafka, ErrorCode ottla) =>
        Assert.Equal(
            ["response/ErrorCode"],
            Compare(new MetadataResponse { ErrorCode = kafka }, new MetadataResponse { ErrorCode = ottla })
        );

    [Fact]
    public void The_docs_have_the_table_of_intended_differences()
    {
        var rows = IntendedDifferences.All.Select(difference => $"| {difference.What} | {difference.Reason} |\n");
        var table = $"| Difference | Reason |\n|---|---|\n{string.Concat(rows)}";
        Assert.True(
            Page().Contains(table, StringComparison.Ordinal),
            $"docs/reference/apis.md must have this table:\n{table}"
        );
    }

    private static string Page([CallerFilePath] string here = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(here)!, "../../docs/reference/apis.md"))
            .ReplaceLineEndings("\n");

    private static MetadataResponse ResponseWith(params MetadataResponse.MetadataResponseTopic[] topics) =>
        new() { Topics = [.. topics] };

    private static MetadataResponse.MetadataResponseTopic Topic(string name, params int[] replicas) =>
        new()
        {
            Name = name,
            TopicId = Uuid.Random(Random.Shared),
            Partitions = [new() { ReplicaNodes = [.. replicas] }],
        };

    private static string[] Compare(IResponse kafka, IResponse? ottla)
    {
        var differences = Transcript.Compare(TranscriptOf(kafka), TranscriptOf(ottla));
        return
        [
            .. differences
                .Where(difference => !IntendedDifferences.Contains(difference))
                .Select(difference => difference.Field),
        ];
    }

    private static Transcript TranscriptOf(IResponse? response)
    {
        var transcript = new Transcript();
        var fields = new ResponseFields(new VaryingValues("/folder", new Dictionary<string, int>())).Of(response);
        transcript.Add(
            new Exchange(ApiKey.Metadata, 13, "a topic", new Route(Listener.Broker, User.Anonymous)),
            fields
        );
        return transcript;
    }
}
