using System.Text;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Filters;

namespace Ottla.Console.Tests.Records;

public sealed class MemberSearchTests
{
    private static readonly string[] _names = ["a", "b", "ba", "0", "a\\/", "\\u0061"];
    private static readonly string[] _scalars =
    [
        "1",
        "10e-1",
        "2",
        "\"1\"",
        "\"a\"",
        "\"\\\"a\\\":1\"",
        "null",
        "true",
    ];

    /// <summary>A Unicode escape anywhere makes the filter parse the record.</summary>
    [Fact]
    public void The_search_for_a_name_never_changes_the_result_of_a_filter()
    {
        var random = new Random(136);
        var filters = (
            from path in new[] { "value.a", "value.b.a", "value.a.0", "value['a/']" }
            from condition in new[] { "= 1", "!= 1", "> 1", "= a", "~ a", "= null", "!= null", "= true" }
            select (Text: $"{path} {condition}", Filter: RecordFilter.Parse($"{path} {condition}"))
        ).ToList();
        var matches = 0;
        for (var i = 0; i < 2_000; i++)
        {
            var members = RandomMembers(random, depth: 0);
            foreach (var (text, filter) in filters)
            {
                var expected = filter.Matches(Record($"{{{members},\"z\":\"\\u0030\"}}"));
                Assert.True(expected == filter.Matches(Record($"{{{members}}}")), $"{text}: {members}");
                matches += expected && !text.Contains('!') && !text.Contains("null") ? 1 : 0;
            }
        }

        Assert.InRange(matches, 500, 20_000);
        Assert.True(RecordFilter.Parse("value.a = 1").Matches(Record("{\"\\u0061\":1}")));
    }

    private static ConsumedRecord Record(string json) =>
        new("t", 0, new Offset(0)) { Value = Encoding.UTF8.GetBytes(json) };

    private static string RandomMembers(Random random, int depth) =>
        string.Join(
            ',',
            random
                .GetItems(_names, random.Next(1, 4))
                .Select(name => $"\"{name}\"{(random.Next(2) == 0 ? ":" : " :\n")}{RandomValue(random, depth + 1)}")
        );

    private static string RandomValue(Random random, int depth) =>
        random.Next(depth < 3 ? 4 : 2) switch
        {
            2 => $"{{{RandomMembers(random, depth)}}}",
            3 => $"[{RandomValue(random, depth + 1)}]",
            _ => _scalars[random.Next(_scalars.Length)],
        };
}
