using System.Text.RegularExpressions;
using Ottla.Configuration.Patterns;
using Ottla.MetricRules;

namespace Ottla.Broker.Tests.Metrics;

public sealed class RequiredLiteralsTests
{
    [Theory]
    [InlineData("name=(.+)><>(Count|MeanRate)", false)]
    [InlineData(@"kafka.(\w+)<type=(.+), name=(.+), (.+)=(.+)><>Value", true)]
    [InlineData(@"kafka.(\w+)<type=(.+), name=(.+), (.+)=(.+), (.+)=(.+)><>(Count|Value)", false)]
    [InlineData(@"kafka\.log<type=[^,]+, name=(?:.+)PerSec\w*", false)]
    public void A_common_pattern_is_ruled_out_without_matching(string pattern, bool mayMatch) =>
        Assert.Equal(
            mayMatch,
            new RequiredLiterals(pattern).AreIn("kafka.log<type=Log, name=Size, topic=t><>Value: 1")
        );

    [Fact]
    public void No_text_that_a_pattern_matches_is_ruled_out()
    {
        const string syntax =
            @"a b A a b . \. ? * + {0} {1,2} | ( ) (?: (?! (?<=a) (?i) "
            + @"(ab|b) (a|) [ab] [^]a] [(] [a[b]] \Qa|\E \x61 \w \( ] ^";
        var parts = syntax.Split(' ');
        var random = new Random(1);
        var matches = 0;
        for (var round = 0; round < 10_000; round++)
        {
            var pattern = string.Concat(random.GetItems(parts, random.Next(1, 7)));
            var regex = Compile(pattern);
            var texts = Enumerable.Range(0, 20).Select(_ => random.GetString("aabb.(|]", random.Next(6)));
            foreach (var text in texts.Where(text => regex?.IsMatch(text) == true))
            {
                Assert.True(new RequiredLiterals(pattern).AreIn(text), $"{pattern} matches {text}");
                matches++;
            }
        }

        Assert.True(matches > 5_000, $"Only {matches} texts have matched");
    }

    private static Regex? Compile(string pattern)
    {
        try
        {
            return new Regex(JavaPattern.Translate(pattern));
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
