using System.Runtime.CompilerServices;
using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;
using Ottla.Conformance.Tests.Differences;

namespace Ottla.Conformance.Tests;

/// <summary>The comparison must find what differs, and must not excuse more than its table says.</summary>
public sealed class TranscriptTests
{
    private const string Request = "Metadata v13, a topic (Anonymous at Broker): ";

    private static readonly OttlaResult _forTopic = OttlaResult.For(ApiKey.Metadata, "a topic");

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
    public void The_timestamp_of_a_record_is_exact_but_does_not_depend_on_the_time_of_the_run()
    {
        var found = new ListOffsetsResponse
        {
            Topics = [new() { Name = "a", Partitions = [new() { Timestamp = VaryingValues.ScriptTimeMs + 1 }] }],
        };

        var fields = Assert.Single(TranscriptOf(found).Responses).Value;

        Assert.Equal("the script's time + 1 ms", fields["response/Topics[a]/Partitions[0]/Timestamp"]);
    }

    [Fact]
    public void A_closed_connection_is_a_difference() =>
        Assert.Equal(["response"], Compare(ResponseWith(), ottla: null));

    [Theory]
    [InlineData(ErrorCode.TopicAuthorizationFailed, ErrorCode.None)]
    [InlineData(ErrorCode.None, ErrorCode.TopicAuthorizationFailed)]
    [InlineData(ErrorCode.InvalidRequest, ErrorCode.None)]
    [InlineData(ErrorCode.InvalidRequest, ErrorCode.TopicAuthorizationFailed)]
    [InlineData(ErrorCode.UnknownServerError, ErrorCode.None)]
    [InlineData(ErrorCode.TopicAuthorizationFailed, ErrorCode.UnknownTopicOrPartition)]
    public void Another_error_code_is_not_an_intended_difference(ErrorCode kafka, ErrorCode ottla) =>
        Assert.Equal(["response/ErrorCode"], Compare(Failure(kafka), Failure(ottla)));

    [Fact]
    public void A_request_that_only_one_side_has_received_is_a_finding()
    {
        var (comparison, received) = (new Comparison([]), TranscriptOf(ResponseWith()));

        Assert.Equal([Request + "only Kafka has received this request"], comparison.Compare(received, new()));
        Assert.Equal([Request + "only Ottla has received this request"], comparison.Compare(new(), received));
    }

    [Theory]
    [InlineData(ErrorCode.InvalidTopicException, true)]
    [InlineData(ErrorCode.InvalidRequest, false)]
    [InlineData(ErrorCode.None, false)]
    [InlineData(ErrorCode.UnknownServerError, false)]
    public void Only_the_stated_error_is_intended_and_not_even_Kafkas(ErrorCode ottla, bool isIntended)
    {
        var intended = _forTopic.Returns(ErrorCode.InvalidTopicException);

        var findings = Compare(intended, Failure(ErrorCode.UnknownServerError), Failure(ottla));

        Assert.Equal(isIntended, findings.Count == 0);
    }

    [Fact]
    public void Only_the_stated_value_of_the_stated_field_is_intended()
    {
        var intended = _forTopic.With("ControllerId", "1");
        var kafka = new MetadataResponse { ControllerId = 2 };

        Assert.Empty(Compare(intended, kafka, new MetadataResponse { ControllerId = 1 }));
        Assert.Equal(
            [Request + "response/ControllerId is 3, but 2 on Kafka"],
            Compare(intended, kafka, new MetadataResponse { ControllerId = 3 })
        );
        Assert.Equal(
            [Request + "response/ClusterId is \"1\", but null on Kafka"],
            Compare(intended, kafka, new MetadataResponse { ControllerId = 1, ClusterId = "1" })
        );
    }

    [Fact]
    public void An_added_element_must_have_the_stated_values_and_no_other_error()
    {
        var intended = _forTopic.Adds("Topics", ("ReplicaNodes", "[1]"));
        var failed = Topic("a", 1);
        failed.ErrorCode = ErrorCode.LeaderNotAvailable;

        Assert.Empty(Compare(intended, ResponseWith(), ResponseWith(Topic("a", 1))));
        Assert.Single(Compare(intended, ResponseWith(), ResponseWith(Topic("a", 2))));
        Assert.Single(Compare(intended, ResponseWith(), ResponseWith(failed)));
    }

    [Fact]
    public void Each_situation_and_statement_that_explains_no_difference_is_a_finding()
    {
        var comparison = new Comparison([
            OttlaResult.For(ApiKey.Metadata, "a topic", "no topic").With("ControllerId", "1").Omits("Topics"),
        ]);

        comparison.Compare(TranscriptOf(ResponseWith()), TranscriptOf(new MetadataResponse { ControllerId = 1 }));

        const string Start = "The intended difference for Metadata [a topic, no topic] matches nothing: ";
        Assert.Equal([Start + "no topic", Start + "Topics is shorter"], comparison.Unneeded());
    }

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

    /// <summary>Returns the paths of the fields that differ, although the table does not say so.</summary>
    private static string[] Compare(IResponse kafka, IResponse? ottla) =>
        [
            .. new Comparison(IntendedDifferences.Results)
                .Compare(TranscriptOf(kafka), TranscriptOf(ottla))
                .Select(finding => finding[Request.Length..].Split(" is ")[0]),
        ];

    private static List<string> Compare(OttlaResult intended, IResponse kafka, IResponse ottla) =>
        new Comparison([intended]).Compare(TranscriptOf(kafka), TranscriptOf(ottla));

    private static MetadataResponse Failure(ErrorCode error) => new() { ErrorCode = error };

    internal static Transcript TranscriptOf(IResponse? response)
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
